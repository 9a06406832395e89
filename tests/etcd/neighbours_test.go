package etcd_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
	"kvorum.invalid/kvorum.git/tests/etcd/costly"
)

// These tests make legal requests that are far more costly than their size suggests.

func TestKeptValuesAreLoggedInPortions(t *testing.T) {
	const calls, valueMiB = 400, 1
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, TenantFlags: []string{"--max-bytes=4GiB"}}), bounded(t)
	client := c.Client(clientv3.Config{})
	ok(client.Put(ctx, "a", strings.Repeat("v", valueMiB<<20)))(t)
	ok(client.Put(ctx, "b", strings.Repeat("v", valueMiB<<20)))(t)
	var done sync.WaitGroup
	for range calls {
		// A call can time out on a slow disk. The controller must survive, and execute some.
		done.Go(func() {
			_, _ = client.Txn(ctx).Then(clientv3.OpPut("a", "", clientv3.WithIgnoreValue()), clientv3.OpPut("b", "", clientv3.WithIgnoreValue())).Commit()
		})
	}
	done.Wait()
	requireEqual(t, "the controller runs", c.Members[0].Running(), true)
	requireEqual(t, "the key was rewritten", ok(client.Get(ctx, "a"))(t).Kvs[0].Version > 10, true)
}

func TestSimultaneousSmallListsAllSucceed(t *testing.T) {
	t.Parallel()
	const keys = 1100 // more than one slice
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	client := c.Client(clientv3.Config{})
	fillKeys(ctx, t, client, keys, 0)
	inParallel(t, sized(1200, 2000), func(int) error {
		list, err := client.Get(ctx, filledPrefix, clientv3.WithPrefix())
		if err == nil && len(list.Kvs) != keys {
			return fmt.Errorf("a list has %d keys", len(list.Kvs))
		}
		return err
	})
}

// Without pauses, each member keeps one large put in the log, so the flood completes three for each quiet one.
// A put that keeps its value is a small request, but its record repeats the value.
func TestAQuietTenantDoesNotQueueBehindLargePuts(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Flags: patientFlags}), bounded(t)
	quiet, client := costly.NewQuiet(ctx, t, c.Client(costly.QuietLogin(c)), time.Minute), c.Client(clientv3.Config{})
	const callers, putsEach = 12, 4
	flood := func(name, value string, options ...clientv3.OpOption) {
		var isOver atomic.Bool
		var quietPuts int
		var writer sync.WaitGroup
		writer.Go(func() {
			for !isOver.Load() && quiet.Put(ctx) == nil {
				quietPuts++
			}
		})
		inParallel(t, callers, func(caller int) (err error) {
			for i := 0; i < putsEach && err == nil; i++ {
				_, err = client.Put(ctx, fmt.Sprint(caller), value, options...)
			}
			return err
		})
		isOver.Store(true)
		writer.Wait()
		t.Logf("%d quiet puts beside %d puts of %s", quietPuts, callers*putsEach, name)
		if quietPuts < callers*putsEach {
			t.Errorf("the quiet tenant has waited for more than one put of %s at a time", name)
		}
	}
	flood("new values", strings.Repeat("x", 1<<20))
	flood("kept values", "", clientv3.WithIgnoreValue())
}

// txnTree returns a transaction with widths[0] operations, each of which has widths[1], and so on. Its leaves put keys.
func txnTree(key string, widths ...int) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for i := range widths[0] {
		operation := putOp(&pb.PutRequest{Key: fmt.Append(nil, key, "/", i)})
		if len(widths) > 1 {
			operation.Request = &pb.RequestOp_RequestTxn{RequestTxn: txnTree(fmt.Sprint(key, "/", i), widths[1:]...)}
		}
		txn.Success = append(txn.Success, operation)
	}
	return txn
}

// The calls go to a follower, because the leader must be able to parse all that a follower accepts.
func TestDepthAndSizeOfATransaction(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Flags: patientFlags}), bounded(t)
	follower := dial(t, c.Others(c.Leader())[0], false)
	tooLarge := txnTree("refused", 100, 9, 10)
	tooLarge.Success = append(tooLarge.Success, putOp(&pb.PutRequest{Key: []byte("refused")}))
	for _, over := range []wire{overGRPC, overJSON} {
		for _, step := range []struct {
			txn     *pb.TxnRequest
			pattern string
		}{
			{txnTree("deep", slices.Repeat([]int{1}, 32)...), "^header.*succeeded:true"},
			{txnTree("refused", slices.Repeat([]int{1}, 33)...), "^error.*nest at most 32 deep"},
			{txnTree("wide", 100, 9, 10), "^header.*succeeded:true"}, // 10,000 operations in all
			{tooLarge, "^error.*too many operations"},
		} {
			requireMatch(t, (<-follower.start(ctx, over, txnMethod, step.txn)).String(), step.pattern)
		}
	}
	all := ok(c.Client(clientv3.Config{}).Get(ctx, "", allKeys, clientv3.WithCountOnly()))(t)
	requireEqual(t, "keys", all.Count, 1+100*9*10)
	requireEqual(t, "the revision", all.Header.Revision, 5)
}

func TestObserveDeliversLargeValuesToASlowReader(t *testing.T) {
	t.Parallel()
	const values = 12
	c, ctx := cluster.Start(t, cluster.Options{Etcd: *onEtcd, Size: 1}), bounded(t)
	client := c.Client(clientv3.Config{})
	election, name := v3electionpb.NewElectionClient(client.ActiveConnection()), []byte("election")
	valueOf := func(i int) []byte { return []byte(strings.Repeat(string(rune('a'+i)), 1<<20)) }
	lease := int64(ok(client.Grant(ctx, 600))(t).ID)
	leader := ok(election.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name, Lease: lease, Value: valueOf(0)}))(t).Leader
	observer := ok(election.Observe(ctx, &v3electionpb.LeaderRequest{Name: name}))(t)
	requireValue := func(i int) {
		requireEqual(t, fmt.Sprint("value ", i, " arrives"), slices.Equal(ok(observer.Recv())(t).Kv.Value, valueOf(i)), true)
	}
	requireValue(0)
	for i := 1; i < values; i++ {
		ok(election.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: leader, Value: valueOf(i)}))(t)
	}
	for i := 1; i < values; i++ {
		requireValue(i)
	}
}

func TestALateCancellationKeepsTheKeyOfARepeatedLock(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Flags: patientFlags}), bounded(t)
	late := c.Others(c.Leader())[0]
	abandoned, healthy := clientOf(c, late), clientOf(c, c.Leader())
	newLease := func() int64 { return int64(ok(healthy.Grant(ctx, 600))(t).ID) }
	keyOf := func(name string, lease int64) string { return fmt.Sprintf("%s/%x", name, lease) }
	// contend returns when the call has written its key. The channel gets the call's result.
	contend := func(ctx context.Context, client *clientv3.Client, name string, lease int64) <-chan error {
		writes := openWatch(t, healthy, &pb.WatchCreateRequest{Key: []byte(keyOf(name, lease))})
		result := make(chan error, 1)
		go func() {
			result <- failure(v3lockpb.NewLockClient(client.ActiveConnection()).Lock(ctx, &v3lockpb.LockRequest{Name: []byte(name), Lease: lease}))
		}()
		ok(writes.Recv())(t)
		return result
	}
	// The put follows the cancellation on its connection, and so follows the member's reaction in the log.
	keysAfterCancellation := func(key string) int64 {
		ok(abandoned.Put(ctx, "barrier", ""))(t)
		return ok(healthy.Get(ctx, key))(t).Count
	}

	for _, name := range []string{"not-repeated", "waiting", "holding"} {
		holder, lease := newLease(), newLease()
		cluster.Must(t, <-contend(ctx, healthy, name, holder))
		cancelled, cancel := context.WithCancel(ctx)
		first := contend(cancelled, abandoned, name, lease)
		ok(abandoned.Get(ctx, "barrier"))(t) // the member has now applied its own write
		if name == "not-repeated" {
			cancel()
			<-first
			requireEqual(t, "keys of a contender that has given up", keysAfterCancellation(keyOf(name, lease)), 0)
			continue
		}
		late.Suspend(t)
		cancel()
		<-first
		repeated := contend(ctx, healthy, name, lease)
		release := func() {
			ok(healthy.Delete(ctx, keyOf(name, holder)))(t)
			cluster.Must(t, <-repeated)
		}
		if name == "holding" {
			release()
		}
		cluster.Must(t, late.Signal(syscall.SIGCONT))
		requireEqual(t, "keys of a repetition that is "+name, keysAfterCancellation(keyOf(name, lease)), 1)
		if name == "waiting" {
			release()
		}
	}
}
