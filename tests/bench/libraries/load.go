// The load of library_bench.py on the Go library, with one goroutine for each caller.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

type call func(ctx context.Context, key string) error

var (
	value        = bytes.Repeat([]byte("v"), 256)
	isUnbatched  = flag.Bool("unbatched", false, "turn the library's batching off")
	largeCallers = flag.Int("large-callers", 0, "add this many unmeasured callers that write large values")
	largeBytes   = flag.Int("large-bytes", 1_000_000, "set the size of those values")
)

// open is the only function that depends on the store.
func open(endpoints string) (put, get call) {
	client := must(kvorum.New(kvorum.Config{Endpoints: endpoints, DisableBatching: *isUnbatched}))
	for caller := range *largeCallers {
		go func() {
			for large := make([]byte, *largeBytes); ; {
				must(client.Put(context.Background(), fmt.Sprint("bench-large", caller), large))
			}
		}()
	}
	return func(ctx context.Context, key string) error { return failure(client.Put(ctx, key, value)) },
		func(ctx context.Context, key string) error { return failure(client.Get(ctx, key)) }
}

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func failure[T any](_ T, err error) error { return err }

func inParallel(callers int, work func(caller int, keys [2]string)) {
	var done sync.WaitGroup
	for caller := range callers {
		done.Add(1)
		go func() {
			defer done.Done()
			work(caller, [2]string{fmt.Sprint("bench-a", caller), fmt.Sprint("bench-b", caller)})
		}()
	}
	done.Wait()
}

func main() {
	if flag.Parse(); flag.NArg() != 4 {
		log.Fatal("usage: load [FLAGS] ENDPOINTS put|get CALLERS SECONDS")
	}
	put, get := open(flag.Arg(0))
	work := map[string]call{"put": put, "get": get}[flag.Arg(1)]
	callers, length := must(strconv.Atoi(flag.Arg(2))), must(time.ParseDuration(flag.Arg(3)+"s"))
	ctx, cancel := context.WithTimeout(context.Background(), length+time.Minute)
	defer cancel()
	inParallel(callers, func(_ int, keys [2]string) { must(0, errors.Join(put(ctx, keys[0]), put(ctx, keys[1]))) })

	var failed atomic.Int64
	times, begin := make([][]time.Duration, callers), time.Now()
	inParallel(callers, func(caller int, keys [2]string) {
		for start := time.Now(); start.Sub(begin) < length; start = time.Now() {
			if work(ctx, keys[len(times[caller])%2]) == nil {
				times[caller] = append(times[caller], time.Since(start))
			} else {
				failed.Add(1)
			}
		}
	})
	elapsed, all := time.Since(begin), slices.Concat(times...)
	if len(all) == 0 {
		log.Fatal("no call has succeeded")
	}
	slices.Sort(all)
	fmt.Println(float64(len(all))/elapsed.Seconds(), all[len(all)/2].Seconds()*1e3, all[len(all)*99/100].Seconds()*1e3, failed.Load())
}
