package etcd_test

import (
	"fmt"
	"regexp"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// These tests use several connections to one member, which that member spreads over its loops.

const loopCount = 3

// startLoops returns a single member, and clients that have one open connection each.
func startLoops(t *testing.T, connections int, flags ...string) (*cluster.Cluster, []*clientv3.Client) {
	c := cluster.Start(t, cluster.Options{Size: 1, Loops: loopCount, Flags: flags})
	clients := make([]*clientv3.Client, connections)
	for i := range clients {
		clients[i] = c.Client(clientv3.Config{})
		ok(clients[i].Get(bounded(t), "connect"))(t)
	}
	return c, clients
}

// requireNeverBehind writes on each connection, and then asks the next one for its revision.
// A loop can be behind only for microseconds, so it takes many attempts.
func requireNeverBehind(t *testing.T, newReader func(*clientv3.Client) func() (int64, error)) {
	const writers = 2 * loopCount
	attempts := 1000
	if *isSanitized {
		attempts = 200 // to end within the time limit
	}
	ctx := bounded(t)
	_, clients := startLoops(t, loopCount, patientFlags...)
	var stale atomic.Int64
	inParallel(t, writers, func(i int) error {
		read := newReader(clients[(i+1+i/loopCount)%loopCount])
		for range attempts {
			written, err := clients[i%loopCount].Put(ctx, "key", "value")
			if err != nil {
				return err
			}
			revision, err := read()
			if err != nil {
				return err
			}
			if revision < written.Header.Revision {
				stale.Add(1)
			}
		}
		return nil
	})
	requireEqual(t, "answers that lack a completed write", stale.Load(), 0)
}

func TestASerializableReadSeesTheWriteOfAnotherConnection(t *testing.T) {
	t.Parallel()
	requireNeverBehind(t, func(client *clientv3.Client) func() (int64, error) {
		ctx := bounded(t)
		return func() (int64, error) {
			response, err := client.Get(ctx, "key", clientv3.WithSerializable())
			if err != nil || len(response.Kvs) == 0 {
				return 0, err
			}
			return response.Kvs[0].ModRevision, nil
		}
	})
}

// A new watch starts after the revision of its first response, so a stale one would deliver an earlier write.
func TestANewWatchOnAnOpenStreamStartsAfterTheWriteOfAnotherConnection(t *testing.T) {
	t.Parallel()
	create := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("idle")}}}
	requireNeverBehind(t, func(client *clientv3.Client) func() (int64, error) {
		stream, err := pb.NewWatchClient(client.ActiveConnection()).Watch(bounded(t))
		return func() (int64, error) {
			if err != nil {
				return 0, err
			}
			if err := stream.Send(create); err != nil {
				return 0, err
			}
			created, err := stream.Recv()
			return created.GetHeader().GetRevision(), err
		}
	})
}

// The lists need a place of their tenant, so most of them queue, and wait for a list on another loop.
func TestListsOnAllLoopsShareTheirTenantsPlaces(t *testing.T) {
	t.Parallel()
	const keys = 2500 // three slices
	ctx := bounded(t)
	_, clients := startLoops(t, loopCount)
	fillKeys(ctx, t, clients[0], keys, 0)
	// If only the tick twice a second woke a loop, these would not end within the time limit.
	inParallel(t, 600, func(i int) error {
		list, err := clients[i%loopCount].Get(ctx, filledPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err == nil && len(list.Kvs) != keys {
			return fmt.Errorf("a list has %d keys", len(list.Kvs))
		}
		return err
	})
}

func TestLeasesOfAllLoopsAreListedInTheOrderOfTheirGrants(t *testing.T) {
	t.Parallel()
	_, clients := startLoops(t, loopCount)
	var granted []clientv3.LeaseStatus
	for i := range 3 * loopCount {
		granted = append(granted, clientv3.LeaseStatus{ID: ok(clients[i%loopCount].Grant(bounded(t), 600))(t).ID})
	}
	requireEqual(t, "the leases", fmt.Sprint(ok(clients[0].Leases(bounded(t)))(t).Leases), fmt.Sprint(granted))
}

func TestMetricsAndTopAddUpAllLoops(t *testing.T) {
	t.Parallel()
	const connections = 2 * loopCount
	c, clients := startLoops(t, connections)
	for _, client := range clients {
		<-client.Watch(bounded(t), "key", clientv3.WithCreatedNotify())
	}
	top := c.Ctl("tenant", "top", "-o=json")
	for _, field := range []string{"watches", "connections"} {
		requireEqual(t, field+" in "+top, regexp.MustCompile(fmt.Sprintf(`"%s": "%d"`, field, connections)).MatchString(top), true)
	}
	cluster.Eventually(t, "the metrics count all loops", func() error {
		metrics := c.Members[0].AwaitMetrics()
		for name, want := range map[string]float64{
			"kvorum_etcd_connections": connections, "kvorum_tenant_connections": connections,
			"kvorum_tenant_watches": connections, "kvorum_tenant_calls_total": 2 * connections,
		} {
			if got := metrics.Sum(name); got != want {
				return fmt.Errorf("%s is %v instead of %v", name, got, want)
			}
		}
		return nil
	})
}

func TestOneStuckLoopIsReported(t *testing.T) {
	t.Parallel()
	c, _ := startLoops(t, 0, "--stuck-loop-timeout-ms=2000")
	m, loops := c.Members[0], 0
	defer m.SuspendThreads(t, func(name string) bool {
		if name == "kv-etcd" {
			loops++
		}
		return name == "kv-etcd" && loops == loopCount
	})()
	requireEqual(t, "the number of loops", loops, loopCount)
	awaitOutput(t, m.Process, "these threads are stuck: kv-etcd")
}
