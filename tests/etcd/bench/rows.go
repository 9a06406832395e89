package main

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

const (
	prefix     = "/registry/pods/"
	keyCount   = 10_000
	objectSize = 2048
)

func keyOf(i int) string { return fmt.Sprintf("%sdefault/pod-%014d", prefix, i) }

var noise = func() string {
	data := make([]byte, 16<<20)
	rand.Read(data)
	return string(data)
}()

// valueOf returns random bytes, so that compression gains nothing.
func valueOf(size int) string { return noise[mathrand.IntN(len(noise)-size):][:size] }

func (t *trial) put(int) error {
	_, err := t.client.Put(t.ctx, keyOf(mathrand.IntN(keyCount)), valueOf(256))
	return err
}

// putAll writes the keys from start to before end in one transaction.
func (t *trial) putAll(start, end, size int) {
	var ops []clientv3.Op
	for i := start; i < end; i++ {
		ops = append(ops, clientv3.OpPut(keyOf(i), valueOf(size)))
	}
	_, err := t.client.Txn(t.ctx).Then(ops...).Commit()
	cluster.Must(t, err)
}

// fill creates the first keys, in transactions of 100.
func (t *trial) fill(count, size int) {
	var next atomic.Int64
	var writers sync.WaitGroup
	for range 4 {
		writers.Go(func() {
			for start := int(next.Add(100)) - 100; start < count; start = int(next.Add(100)) - 100 {
				t.putAll(start, min(start+100, count), size)
			}
		})
	}
	writers.Wait()
	t.AwaitHealthy()
}

func (t *trial) clientOf(members ...*cluster.Member) *clientv3.Client {
	return t.Client(clientv3.Config{Endpoints: cluster.URLs(members...)})
}

// updates imitates Kubernetes: a comparison and a put, and on each member a watcher that gets previous values.
func (t *trial) updates() []metric {
	const callers = 64
	var written atomic.Int64
	seen := make([]atomic.Int64, len(t.Members))
	for i, m := range t.Members {
		responses := t.clientOf(m).Watch(t.ctx, prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(1))
		go func() {
			for response := range responses {
				seen[i].Add(int64(len(response.Events)))
			}
		}()
	}
	var revisions [keyCount]int64
	return t.load(callers, func(caller int) error {
		i := caller + callers*mathrand.IntN(16)
		response, err := t.client.Txn(t.ctx).If(clientv3.Compare(clientv3.ModRevision(keyOf(i)), "=", revisions[i])).
			Then(clientv3.OpPut(keyOf(i), valueOf(objectSize))).Else(clientv3.OpGet(keyOf(i))).Commit()
		if err != nil || !response.Succeeded {
			return fmt.Errorf("an update failed: %v", err)
		}
		revisions[i] = response.Header.Revision
		written.Add(1)
		return nil
	}, func() { t.awaitEvents(seen, written.Load()) }).metrics()
}

// awaitEvents waits until each watcher's counter has reached `count`.
func (t *trial) awaitEvents(seen []atomic.Int64, count int64) {
	for i := range seen {
		for seen[i].Load() < count {
			cluster.Must(t, t.ctx.Err())
			time.Sleep(time.Millisecond)
		}
	}
}

// list reads all keys at one revision. A page size of 0 reads them in one response.
func (t *trial) list(client *clientv3.Client, pageSize int64, expected int) error {
	key, revision, count := prefix, int64(0), 0
	for more := true; more; {
		page, err := client.Get(t.ctx, key, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)), clientv3.WithLimit(pageSize), clientv3.WithRev(revision))
		if err != nil {
			return err
		}
		if count, more = count+len(page.Kvs), page.More; more {
			key, revision = string(page.Kvs[len(page.Kvs)-1].Key)+"\x00", page.Header.Revision
		}
	}
	if count != expected {
		return fmt.Errorf("a list has %d keys instead of %d", count, expected)
	}
	return nil
}

func objectsIn(mib float64) int { return int(mib * *scale * (1 << 20) / objectSize) }

func (t *trial) lists(pageSize int64) []metric {
	count := objectsIn(100)
	t.fill(count, objectSize)
	before := t.largestMiB("RssAnon")
	peak := before
	var result sample
	sampleDuring(func() { result = t.load(1, func(int) error { return t.list(t.client, pageSize, count) }, nil) },
		func() { peak = max(peak, t.largestMiB("RssAnon")) })
	return append(result.metrics(), metric{"growth of a member's heap MiB", peak - before})
}

// openIdleWatches opens 10,000 watches of unused keys and prefixes, 100 on each stream.
func (t *trial) openIdleWatches() {
	for group := range max(1, int(100**scale)) {
		stream, err := pb.NewWatchClient(t.client.ActiveConnection()).Watch(t.ctx)
		cluster.Must(t, err)
		for i := range 100 {
			key := fmt.Sprintf("/registry/secrets/%d/%d/", group, i)
			request := &pb.WatchCreateRequest{Key: []byte(key)}
			if i%2 == 0 {
				request.RangeEnd = []byte(clientv3.GetPrefixRangeEnd(key))
			}
			cluster.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}))
			if created, err := stream.Recv(); err != nil || created.Canceled {
				t.Fatalf("cannot create a watch: %v %v", created, err)
			}
		}
	}
}

func (t *trial) idleWatches() []metric {
	t.fill(keyCount, 256)
	without := t.load(64, t.put, nil)
	t.openIdleWatches()
	with := t.load(64, t.put, nil)
	return append(with.metrics(), metric{"CPU with watches over without", with.perCall(with.server) / without.perCall(without.server)})
}

// failover writes through the followers while the leader is killed.
func (t *trial) failover() []metric {
	leader := t.Leader()
	t.client = t.clientOf(t.Others(leader)...)
	repeat(16, scenarioDuration()/6, func(caller int) { cluster.Must(t, t.put(caller)) })
	var failures atomic.Int64
	time.AfterFunc(scenarioDuration()/3, leader.Kill)
	latencies := repeat(16, scenarioDuration(), func(caller int) {
		if t.put(caller) != nil {
			failures.Add(1)
		}
	})
	return []metric{{"longest write ms", milliseconds(latencies[len(latencies)-1])}, {"failed writes", float64(failures.Load())}}
}

// memory stores 1 GiB, and reads it on each member. The resident size includes the mapped pages of etcd's file.
func (t *trial) memory() []metric {
	count := objectsIn(1024)
	t.fill(count, objectSize)
	for _, m := range t.Members {
		cluster.Must(t, t.list(t.clientOf(m), 5000, count))
	}
	return []metric{
		{"resident MiB", t.largestMiB("VmRSS")}, {"of that heap MiB", t.largestMiB("RssAnon")}, {"peak resident MiB", t.largestMiB("VmHWM")},
	}
}
