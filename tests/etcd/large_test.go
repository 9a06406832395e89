package etcd_test

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var isFullSize = flag.Bool("full-size", false, "give the tests of large data their full sizes; they need a release build")

var isSanitized = flag.Bool("sanitized", false, "make fewer attempts, and do not check resident memory, because it includes a sanitizer's own")

// patientFlags keep a busy machine from causing an election.
var patientFlags = []string{"--quorum-fetch-timeout-ms=8000", "--quorum-disk-stall-timeout-ms=0", "--quorum-loop-stall-timeout-ms=0"}

const filledPrefix = "filled/"

func sized[T any](small, full T) T {
	if *isFullSize {
		return full
	}
	return small
}

// boundedBySize is like bounded, but allows for the full size.
func boundedBySize(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), sized(cluster.Timeout, 30*time.Minute))
	t.Cleanup(cancel)
	return ctx
}

// randomValue returns bytes that compression cannot shorten.
func randomValue(size int) string {
	value := make([]byte, size)
	rand.Read(value)
	return string(value)
}

// inParallel makes `count` calls at once, all of which must succeed.
func inParallel(t *testing.T, count int, call func(i int) error) {
	t.Helper()
	results := make(chan error, count)
	for i := range count {
		go func() { results <- call(i) }()
	}
	var failures []error
	for range count {
		if err := <-results; err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) > 0 {
		t.Fatalf("%d of %d calls have failed, the first with: %v", len(failures), count, failures[0])
	}
}

// inBackground repeats a call until the returned function is called, which also happens when the test ends.
func inBackground(t *testing.T, call func()) (stop func()) {
	var isStopped atomic.Bool
	var running sync.WaitGroup
	running.Go(func() {
		for ; !isStopped.Load(); time.Sleep(2 * time.Millisecond) {
			call()
		}
	})
	stop = func() {
		isStopped.Store(true)
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// fillKeys creates keys under filledPrefix.
func fillKeys(ctx context.Context, t *testing.T, client *clientv3.Client, keys, valueBytes int) {
	t.Helper()
	const writers = 8
	batch := min(128, (512<<10)/(valueBytes+1))
	inParallel(t, writers, func(writer int) (err error) {
		for start := writer * batch; start < keys && err == nil; start += writers * batch {
			var puts []clientv3.Op
			for i := start; i < min(start+batch, keys); i++ {
				puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%07d", filledPrefix, i), randomValue(valueBytes)))
			}
			_, err = client.Txn(ctx).Then(puts...).Commit()
		}
		return err
	})
}

func countFilled(ctx context.Context, client *clientv3.Client, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	return client.Get(ctx, filledPrefix, append(options, clientv3.WithPrefix(), clientv3.WithCountOnly())...)
}

func TestLargeDeletionIsAtomicAcrossFaults(t *testing.T) {
	t.Parallel()
	for keys := sized(30_000, 500_000); !deleteAcrossFaults(t, keys); keys *= 2 {
		t.Logf("the deletion of %d keys ended before the faults", keys)
		requireEqual(t, "a larger deletion is worth trying", keys < 500_000, true)
	}
}

// deleteAcrossFaults takes the quorum away in the middle of a deletion. One follower then restarts from a snapshot of
// that state, and continues with the other. It returns false if the deletion was too fast for that.
func deleteAcrossFaults(t *testing.T, keys int) bool {
	c, ctx := cluster.Start(t, cluster.Options{}), boundedBySize(t)
	fillKeys(ctx, t, c.Client(clientv3.Config{}), keys, 16)
	c.AwaitHealthy()
	leader := c.Leader()
	called, restarted := c.Others(leader)[0], c.Others(leader)[1]
	caller, witness := clientOf(c, called), clientOf(c, restarted)
	before := ok(countFilled(ctx, caller))(t).Header.Revision

	for _, m := range c.Members {
		reader := clientOf(c, m)
		defer inBackground(t, func() {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			// A member that is paused or killed gives no answer.
			if read, err := countFilled(ctx, reader, clientv3.WithSerializable()); err == nil {
				if state := [2]int64{read.Header.Revision, read.Count}; state != [2]int64{before, int64(keys)} && state != [2]int64{before + 1, 0} {
					t.Errorf("member %d has %d keys at revision %d", m.ID, read.Count, read.Header.Revision)
				}
			}
		})()
	}
	watch := func(client *clientv3.Client) clientv3.WatchChan {
		events := client.Watch(ctx, filledPrefix, clientv3.WithPrefix(), clientv3.WithRev(before+1), clientv3.WithCreatedNotify())
		<-events
		return events
	}
	watches := []clientv3.WatchChan{watch(caller), watch(witness)}

	applied := func() float64 { return restarted.AwaitMetrics().Sum("kvorum_metadata_applied_offset") }
	opened := applied() + 4 // the opening record, its outcome and two slices
	result := make(chan error, 1)
	go func() {
		response, err := pb.NewKVClient(caller.ActiveConnection()).DeleteRange(ctx,
			&pb.DeleteRangeRequest{Key: []byte(filledPrefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(filledPrefix))})
		if err == nil && (response.Deleted != int64(keys) || response.Header.Revision != before+1) {
			err = fmt.Errorf("the response is %v", response)
		}
		result <- err
	}()
	for applied() < opened {
		cluster.Must(t, ctx.Err())
	}
	cluster.Must(t, errors.Join(leader.Signal(syscall.SIGSTOP), called.Signal(syscall.SIGSTOP)))
	leader.Kill()
	restarted.CreateSnapshot()
	if ok(countFilled(ctx, witness, clientv3.WithSerializable()))(t).Count == 0 {
		return false
	}
	restarted.Kill()
	restarted.Launch()
	cluster.Must(t, called.Signal(syscall.SIGCONT))

	// The call has a deadline, which these faults can outlast. The deletion continues anyway.
	if err := <-result; err != nil {
		t.Logf("the call has ended with: %v", err)
		requireError(t, err, rpctypes.ErrTimeout)
	}
	leader.Launch()
	for _, events := range append(watches, watch(clientOf(c, leader))) {
		response := <-events
		cluster.Must(t, response.Err())
		requireEqual(t, "the events of a watch's first response", len(response.Events), keys)
		for i, event := range response.Events {
			if event.Type != clientv3.EventTypeDelete || event.Kv.ModRevision != before+1 || string(event.Kv.Key) != fmt.Sprintf("%s%07d", filledPrefix, i) {
				t.Fatalf("event %d is %v", i, event)
			}
		}
	}
	for _, m := range c.Members {
		requireEqual(t, "the tenant", contents(t, clientOf(c, m)), fmt.Sprint("revision ", before+1))
	}
	return true
}

func TestRestartsAndADiskReplacementFailNoCall(t *testing.T) {
	t.Parallel()
	const valueBytes = 4 << 10
	keys := sized(24<<20, 1<<30) / valueBytes
	c, ctx := cluster.Start(t, cluster.Options{TenantFlags: []string{"--max-bytes=2GiB"}}), boundedBySize(t)
	client := c.Client(clientv3.Config{})
	fillKeys(ctx, t, client, keys, valueBytes)

	var calls atomic.Int64
	for caller := range 4 {
		defer inBackground(t, func() {
			key := fmt.Sprint("caller-", caller)
			if err := errors.Join(failure(client.Put(ctx, key, "")), failure(client.Get(ctx, key))); err != nil {
				t.Errorf("a call has failed: %v", err)
			}
			calls.Add(1)
		})()
	}
	awaitCalls := func() {
		goal := calls.Load() + 50
		cluster.Eventually(t, "calls end", func() error {
			if calls.Load() < goal {
				return errors.New("too few")
			}
			return nil
		})
	}
	for _, m := range c.Members {
		awaitCalls()
		m.Stop(syscall.SIGTERM)
		m.Launch()
		c.AwaitHealthy()
	}

	replaced := c.Leader()
	replaced.Stop(syscall.SIGTERM)
	cluster.Must(t, os.RemoveAll(replaced.DataDir()))
	replaced.Launch()
	cluster.Eventually(t, "the disk is replaced", func() error {
		return failure(cluster.Output(c.CtlCommand("quorum", "replace-disk", fmt.Sprint("--node-id=", replaced.ID))))
	})
	c.AwaitHealthy()
	awaitCalls()
	requireEqual(t, "keys on the new disk", ok(countFilled(ctx, clientOf(c, replaced)))(t).Count, int64(keys))
}

// The tenants' limits add up to far more than the memory.
func TestTenantsShareASmallMemory(t *testing.T) {
	t.Parallel()
	memory, tenants, overwritten := sized(64<<20, 1<<30), sized(4, 200), sized(12<<20, 10<<30)
	value := randomValue(sized(16<<10, 64<<10))
	c := cluster.Start(t, cluster.Options{Size: sized(1, 3), NoTenant: true, Flags: []string{fmt.Sprint("--memory-bytes=", memory)}})
	ctx := boundedBySize(t)
	var clients []*clientv3.Client
	for i := range tenants {
		clients = append(clients, addTenant(c, fmt.Sprint("tenant-", i)))
	}
	leader := c.Leader()
	// use returns the shares of the capacity that the keys and the histories take.
	use := func(metrics cluster.Metrics) (keys, history float64) {
		capacity := metrics.Sum("kvorum_memory_capacity_bytes")
		return metrics.Sum("kvorum_memory_keys_bytes") / capacity, metrics.Sum("kvorum_memory_history_bytes") / capacity
	}
	// A writer is slowed until the trim, which can outlast a call's deadline on a slow machine.
	put := func(tenant int, key string) error {
		_, err := clients[tenant].Put(ctx, key, value)
		for !*isFullSize && errors.Is(err, rpctypes.ErrTimeout) {
			_, err = clients[tenant].Put(ctx, key, value)
		}
		return err
	}

	var largestShare float64
	stop := inBackground(t, func() {
		if metrics, err := leader.Metrics(); err == nil {
			keys, history := use(metrics)
			largestShare = max(largestShare, keys+history)
		}
		time.Sleep(50 * time.Millisecond)
	})
	inParallel(t, tenants, func(tenant int) (err error) {
		for i := 0; i < overwritten/tenants/len(value) && err == nil; i++ {
			err = put(tenant, fmt.Sprint("old-", i%4))
		}
		return err
	})
	stop()
	if !(largestShare > 0.25 && largestShare <= 1) {
		t.Fatalf("keys and histories took up to %.2f of the capacity", largestShare)
	}

	inParallel(t, tenants, func(tenant int) (err error) {
		for i := 0; err == nil; i++ {
			if err = put(tenant, fmt.Sprint("new-", i)); i*len(value) > memory {
				return errors.New("new keys are never refused")
			}
		}
		if !errors.Is(err, rpctypes.ErrNoSpace) {
			return err
		}
		if metrics, err := leader.Metrics(); err == nil {
			if keys, history := use(metrics); keys < 0.89 {
				return fmt.Errorf("a new key was refused while keys took %.2f of the capacity, and histories %.2f", keys, history)
			}
		}
		return put(tenant, "old-0")
	})
	cluster.Eventually(t, "the histories have made way for the keys", func() error {
		if _, history := use(leader.AwaitMetrics()); history > 0.05 {
			return fmt.Errorf("they take %.2f of the capacity", history)
		}
		return nil
	})

	inParallel(t, tenants, func(tenant int) error { return failure(clients[tenant].Delete(ctx, "new-", clientv3.WithPrefix())) })
	inParallel(t, tenants, func(tenant int) error { return put(tenant, "after-the-deletion") })
	for _, m := range c.Members {
		peak := m.MemoryMiB("VmHWM")
		t.Logf("member %d took up to %.0f MiB", m.ID, peak)
		requireEqual(t, "the controller runs", m.Running(), true)
		if !*isSanitized {
			// The small memory is less than a controller needs without any data.
			requireEqual(t, "the controller has stayed within its memory", peak <= float64(max(memory>>20, 256)), true)
		}
	}
}
