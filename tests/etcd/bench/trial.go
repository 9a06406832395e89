package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// trial is one round on one server. It implements cluster.TB.
type trial struct {
	*cluster.Cluster
	ctx      context.Context
	client   *clientv3.Client
	cleanups []func()
	ending   sync.Once
}

func (t *trial) Helper()          {}
func (t *trial) Failed() bool     { return false }
func (t *trial) Cleanup(f func()) { t.cleanups = append(t.cleanups, f) }

func (t *trial) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

func (t *trial) Fatalf(format string, args ...any) {
	t.ending.Do(func() {
		t.Logf(format, args...)
		t.cleanUp()
		os.Exit(1)
	})
}

func (t *trial) cleanUp() {
	for _, f := range slices.Backward(t.cleanups) {
		f()
	}
}

func runTrial(r row, server string) []metric {
	isEtcd := server == "etcd"
	if cluster.Programs = *bin; server == "other" {
		cluster.Programs = *other
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute+2**duration)
	t := &trial{ctx: ctx}
	defer t.ending.Do(t.cleanUp)
	defer cancel()
	options := cluster.Options{Etcd: isEtcd, TLS: r.tls, Flags: strings.Fields(*flags)}
	if isEtcd {
		options.Flags = nil
	}
	if r.name == "memory" || (*scale > 1 && r.name != "upkeep") {
		if options.TenantFlags = []string{"--max-bytes=4GiB"}; isEtcd {
			options.Flags = []string{"--quota-backend-bytes=8000000000"}
		}
	}
	t.Cluster = cluster.StartRelease(t, options)
	t.client = t.Client(clientv3.Config{})
	if *verbose {
		t.Logf("%s", t.Dir)
	}
	return r.measure(t)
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
	run(*duration / 6)
	start, server, client := time.Now(), t.serverCPU(), clientCPU()
	latencies := run(*duration)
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
