// Executes the client steps of ../brokers/scenarios.txt. It answers each line "ID STEP" with "ID RESULT".
package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

var (
	objects, queues sync.Map
	ctx             = context.Background()
)

func find[T any](name string) T {
	object, _ := objects.Load(name)
	return object.(T)
}

func queue(name string) chan string {
	found, _ := queues.LoadOrStore(name, make(chan string, 1000))
	return found.(chan string)
}

func seconds(text string) time.Duration {
	duration, _ := time.ParseDuration(text + "s")
	return duration
}

func session(name, ttl string) kvorum.SessionConfig {
	return kvorum.SessionConfig{TTL: seconds(ttl), OnState: func(state kvorum.SessionState) { queue(name) <- string(state) }}
}

func ok[T any](_ T, err error) (any, error) { return "ok", err }

func entryStep(verb string, client *kvorum.Client, key string, w []string) (any, error) {
	switch verb {
	case "put":
		return ok(client.Put(ctx, key, []byte(w[0])))
	case "put-if":
		version, _ := strconv.ParseInt(w[1], 10, 64)
		if entry, _ := client.Get(ctx, key); w[1] == "current" {
			version = entry.Version
		}
		return ok(client.Put(ctx, key, []byte(w[0]), kvorum.IfVersion(version)))
	case "put-guarded":
		return ok(client.Put(ctx, key, []byte(w[0]), kvorum.If(find[*kvorum.Lock](w[1]).Guard())))
	case "get":
		entry, err := client.Get(ctx, key)
		if errors.Is(err, kvorum.ErrUnknownKey) {
			return "none", nil
		}
		return string(entry.Value), err
	case "delete":
		return client.Delete(ctx, key)
	case "delete-prefix":
		return client.DeletePrefix(ctx, key)
	case "count":
		entries, err := client.List(ctx, key)
		return len(entries), err
	case "list":
		entries, err := client.List(ctx, key)
		var pairs []string
		for _, entry := range entries {
			pairs = append(pairs, entry.Key+"="+string(entry.Value))
		}
		return cmp.Or(strings.Join(pairs, " "), "none"), err
	}
	panic(verb)
}

func acquire(name string, client *kvorum.Client, key, value, ttl, timeout string) (result any, err error) {
	var lock *kvorum.Lock
	if timeout == "forever" {
		lock, err = client.Lock(ctx, key, []byte(value), session(name, ttl))
	} else {
		limited, cancel := context.WithTimeout(ctx, seconds(timeout)+5*time.Second)
		defer cancel()
		lock, err = client.TryLock(limited, key, []byte(value), seconds(timeout), session(name, ttl))
	}
	if errors.Is(err, kvorum.ErrLockBusy) {
		return "busy", nil
	}
	objects.Store(name, lock)
	return "held", err
}

// follow returns once the existing entries are queued.
func follow(name string, events iter.Seq2[kvorum.Event, error], isElection bool) (any, error) {
	synced := make(chan error, 2)
	go func() {
		for event, err := range events {
			switch {
			case err != nil || event.Type == kvorum.EventSynced:
				if isElection && len(queue(name)) == 0 {
					queue(name) <- "none"
				}
				synced <- err
			case isElection:
				queue(name) <- cmp.Or(string(event.Value), "none")
			default:
				queue(name) <- strings.TrimSpace(fmt.Sprintf("%s %s %s", event.Type, event.Key, event.Value))
			}
		}
	}()
	return "ok", <-synced
}

func step(verb, name string, w []string) (any, error) {
	switch verb {
	case "connect":
		client, err := kvorum.New(kvorum.Config{Endpoints: w[len(w)-1], Timeout: seconds(w[0])})
		objects.Store(name, client)
		return "ok", err
	case "close":
		if client, isClient := find[any](name).(*kvorum.Client); isClient {
			client.Close()
			return "ok", nil
		}
		return "ok", find[*kvorum.EphemeralEntry](name).Close(ctx)
	case "watch":
		if w[1] == "key" {
			return follow(name, find[*kvorum.Client](w[0]).Watch(ctx, w[2]), false)
		}
		return follow(name, find[*kvorum.Client](w[0]).WatchPrefix(ctx, w[2]), false)
	case "observe":
		return follow(name, find[*kvorum.Client](w[0]).Watch(ctx, w[1]), true)
	case "register":
		entry, err := find[*kvorum.Client](w[0]).Register(ctx, w[1], []byte(w[2]), session(name, w[3]))
		objects.Store(name, entry)
		return "ok", err
	case "set":
		return "ok", find[*kvorum.EphemeralEntry](name).Set(ctx, []byte(w[0]))
	case "acquire":
		return acquire(name, find[*kvorum.Client](w[0]), w[1], "", w[2], w[3])
	case "campaign":
		return acquire(name, find[*kvorum.Client](w[0]), w[1], w[2], w[3], "forever")
	case "held":
		return find[*kvorum.Lock](name).Held(), nil
	case "release":
		return "ok", find[*kvorum.Lock](name).Unlock(ctx)
	case "next":
		return <-queue(name), nil
	}
	w = append(w, "") // the prefix is optional
	return entryStep(verb, find[*kvorum.Client](name), w[0], w[1:])
}

func describe(result any, err error) any {
	var failure *kvorum.Error
	switch code := status.Code(err); {
	case err == nil:
		return result
	case errors.Is(err, kvorum.ErrClosed):
		return "error closed"
	case code == codes.Unavailable || code == codes.DeadlineExceeded || errors.Is(err, kvorum.ErrOutcomeUnknown):
		return "error unavailable"
	case errors.As(err, &failure) && failure.Reason != 0:
		return "error " + failure.Reason.Error()
	case code == codes.InvalidArgument:
		return "error argument"
	}
	return err
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("kvorum: ")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		go func() { fmt.Println(words[0], describe(step(words[1], words[2], words[3:]))) }()
	}
}
