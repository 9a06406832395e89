package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// trial is a cluster of one server, and its clients. It implements cluster.TB.
type trial struct {
	*cluster.Cluster
	ctx    context.Context
	client *clientv3.Client
	web    *http.Transport
	token  string // for the calls of a caller
}

// cleanups are those of all running trials.
var cleanups struct {
	sync.Mutex
	all []func()
}

func (t *trial) Helper()      {}
func (t *trial) Failed() bool { return false }

func (t *trial) Cleanup(f func()) {
	cleanups.Lock()
	defer cleanups.Unlock()
	cleanups.all = append(cleanups.all, f)
}

func (t *trial) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

var failing sync.Once

func (t *trial) Fatalf(format string, args ...any) {
	failing.Do(func() {
		t.Logf(format, args...)
		endTrials()
		os.Exit(1)
	})
}

func endTrials() {
	cleanups.Lock()
	defer cleanups.Unlock()
	for _, f := range slices.Backward(cleanups.all) {
		f()
	}
	cleanups.all = nil
}

// startTrial starts a cluster, which runs until endTrials.
func startTrial(server string, tls, raisesQuota bool) *trial {
	options := cluster.Options{Etcd: server == "etcd", TLS: tls}
	if raisesQuota {
		if options.TenantFlags = []string{"--max-bytes=4GiB"}; options.Etcd {
			options.Flags = []string{"--quota-backend-bytes=8000000000"}
		}
	}
	return startTrialWith(server, options)
}

func startTrialWith(server string, options cluster.Options) *trial {
	if cluster.Programs = *bin; server == "other" {
		cluster.Programs = *other
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Hour)
	t := &trial{ctx: ctx, web: &http.Transport{MaxIdleConnsPerHost: 16, DisableCompression: true}}
	if options.Etcd {
		t.Cluster = cluster.Start(t, options)
	} else {
		options.Flags = strings.Fields(*flags)
		t.Cluster = cluster.StartRelease(t, options)
	}
	t.client = t.Client(clientv3.Config{})
	t.Cleanup(cancel)
	if *verbose {
		t.Logf("%s", t.Dir)
	}
	return t
}

// inParallel calls `call` with each number below `count`, from 64 goroutines.
func (t *trial) inParallel(count int, call func(i int)) {
	var running sync.WaitGroup
	for first := range 64 {
		running.Go(func() {
			for i := first; i < count; i += 64 {
				call(i)
			}
		})
	}
	running.Wait()
}

func (t *trial) serverCPU() (sum time.Duration) {
	for _, m := range t.Members {
		sum += m.CPU()
	}
	return sum
}

func clientCPU() time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// largestMiB returns the largest value of a field of /proc/PID/status among the members.
func (t *trial) largestMiB(field string) (largest float64) {
	for _, m := range t.Members {
		largest = max(largest, m.MemoryMiB(field))
	}
	return largest
}

// repeat makes each caller call at least once and until the time is over. It returns the sorted latencies.
func repeat(callers int, length time.Duration, call func(caller int)) []time.Duration {
	latencies := make([][]time.Duration, callers)
	end := time.Now().Add(length)
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() {
			for start := time.Now(); start.Before(end) || latencies[caller] == nil; start = time.Now() {
				call(caller)
				latencies[caller] = append(latencies[caller], time.Since(start))
			}
		})
	}
	running.Wait()
	return slices.Sorted(slices.Values(slices.Concat(latencies...)))
}

// sampleDuring calls measure every 20 ms until work has returned.
func sampleDuring(work, measure func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	for {
		select {
		case <-done:
			return
		case <-time.After(20 * time.Millisecond):
			measure()
		}
	}
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// sample is the result of a load.
type sample struct {
	latencies               []time.Duration
	elapsed, server, client time.Duration
}

// load warms up, and then measures. The measurement includes finish, which can be nil.
func (t *trial) load(callers int, call func(caller int) error, finish func()) sample {
	run := func(length time.Duration) []time.Duration {
		latencies := repeat(callers, length, func(caller int) { cluster.Must(t, call(caller)) })
		if finish != nil {
			finish()
		}
		return latencies
	}
	run(scenarioDuration() / 6)
	start, server, client := time.Now(), t.serverCPU(), clientCPU()
	latencies := run(scenarioDuration())
	return sample{latencies, time.Since(start), t.serverCPU() - server, clientCPU() - client}
}

func (s sample) perCall(cpu time.Duration) float64 {
	return cpu.Seconds() * 1e6 / float64(len(s.latencies))
}

func (s sample) metrics() []metric {
	count := len(s.latencies)
	return []metric{
		{"calls/s", float64(count) / s.elapsed.Seconds()},
		{"median ms", milliseconds(s.latencies[count/2])},
		{"p99 ms", milliseconds(s.latencies[count*99/100])},
		{"servers' CPU us/call", s.perCall(s.server)},
		{"client's CPU us/call", s.perCall(s.client)},
	}
}
