package etcd_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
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

func clientOf(c *cluster.Cluster, members ...*cluster.Member) *clientv3.Client {
	return c.Client(clientv3.Config{Endpoints: cluster.URLs(members...)})
}

func TestHasLeaderEndsStreamsOfAnIsolatedMember(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Etcd: *onEtcd, Links: true}), bounded(t)
	isolated := c.Leader()
	client := clientOf(c, isolated)
	request := &pb.WatchCreateRequest{Key: []byte("key")}
	patient, demanding := openWatch(t, client, request), openWatch(t, client, request, "hasleader", "true")
	c.CutOff(isolated)
	requireError(t, failure(demanding.Recv()), rpctypes.ErrNoLeader)
	requireEqual(t, "a serializable read", contents(t, client, clientv3.WithSerializable()), "revision 1")

	majority := clientOf(c, c.Others(isolated)...)
	cluster.Eventually(t, "the majority accepts a write", func() error { return failure(majority.Put(ctx, "key", "value")) })
	c.CutOff(nil)
	requireEqual(t, "the event on the other stream", string(ok(patient.Recv())(t).Events[0].Kv.Value), "value")
}

func TestNoWriteFailsWhenTheLeaderIsKilled(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{}), bounded(t)
	leader := c.Leader()
	survivors := clientOf(c, c.Others(leader)...)
	kv := pb.NewKVClient(survivors.ActiveConnection()) // it does not retry
	var writers sync.WaitGroup
	var count atomic.Int64
	var stop atomic.Bool
	for writer := range 16 {
		writers.Go(func() {
			for ; !stop.Load(); count.Add(1) {
				if _, err := kv.Put(ctx, &pb.PutRequest{Key: fmt.Append(nil, writer)}); err != nil {
					t.Errorf("a write failed: %v", err)
					return
				}
			}
		})
	}
	awaitWrites := func() {
		goal := count.Load() + 300
		cluster.Eventually(t, "writes succeed", func() error {
			if count.Load() < goal && !t.Failed() {
				return errors.New("too few")
			}
			return nil
		})
	}
	awaitWrites()
	leader.Kill()
	awaitWrites()
	stop.Store(true)
	writers.Wait()
	requireEqual(t, "the revision, if each write took effect once", ok(survivors.Get(ctx, "0"))(t).Header.Revision, count.Load()+1)
}

// After a restart, the first member to return cannot catch up until the second is back.
func TestClientsOutlastAStartingMember(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{}), bounded(t)
	starting := c.Members[0]
	client := clientOf(c, starting)
	events := client.Watch(ctx, "key", clientv3.WithCreatedNotify())
	<-events
	for _, m := range c.Members {
		m.Kill()
	}
	starting.Launch()
	// gRPC's clients use the other members as long as a connection gets no answer.
	var connection net.Conn
	cluster.Eventually(t, "the member has bound its port", func() (err error) {
		connection, err = net.Dial("tcp", starting.Address)
		return err
	})
	defer connection.Close()
	ok(connection.Write([]byte("GET /version HTTP/1.0\r\n\r\n")))(t)
	cluster.Must(t, connection.SetReadDeadline(time.Now().Add(time.Second)))
	requireEqual(t, "the member is silent", errors.Is(failure(io.ReadAll(connection)), os.ErrDeadlineExceeded), true)
	cluster.Must(t, connection.SetReadDeadline(time.Now().Add(cluster.Timeout)))
	c.Members[1].Launch()
	requireMatch(t, string(ok(io.ReadAll(connection))(t)), "etcdserver")
	// On a slow machine, the election can outlast the server's timeout.
	for _, err := client.Put(ctx, "key", "value"); err != nil; _, err = client.Put(ctx, "key", "value") {
		requireError(t, err, rpctypes.ErrTimeout)
	}
	response := <-events
	cluster.Must(t, response.Err())
	requireEqual(t, "the watch has resumed", len(response.Events) > 0, true)
}

func TestLeasesSurviveARestart(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Etcd: *onEtcd}), bounded(t)
	client := c.Client(clientv3.Config{})
	long, short := ok(client.Grant(ctx, 600))(t).ID, ok(client.Grant(ctx, 5))(t).ID
	ok(client.Txn(ctx).Then(clientv3.OpPut("long", "", clientv3.WithLease(long)), clientv3.OpPut("short", "", clientv3.WithLease(short))).Commit())(t)
	c.Restart(syscall.SIGKILL)

	client = c.Client(clientv3.Config{})
	requireEqual(t, "the renewed time", ok(client.KeepAliveOnce(ctx, long))(t).TTL, 600)
	expiry := ok(openWatch(t, client, &pb.WatchCreateRequest{RangeEnd: fromKey, StartRevision: 3}).Recv())(t)
	requireMatch(t, fmt.Sprint(expiry.Events), `^\[type:DELETE +kv:\{key:"short" +mod_revision:3\}\]$`)
	ok(client.Revoke(ctx, long))(t)
	requireEqual(t, "the tenant", contents(t, client), "revision 4")
}

func TestWatchFarAheadIsCancelled(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	client := c.Client(clientv3.Config{})
	revision := ok(client.Put(ctx, "key", "value"))(t).Header.Revision
	cancelled := <-client.Watch(ctx, "key", clientv3.WithRev(revision+1e9+1))
	requireError(t, cancelled.Err(), rpctypes.ErrCompacted)
}

func TestRestoreJumpsPastLostRevisions(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{}), bounded(t)
	client := c.Client(clientv3.Config{})
	lease := ok(client.Grant(ctx, 600))(t).ID
	ok(client.Put(ctx, "kept", "old", clientv3.WithLease(lease)))(t)
	backup := filepath.Join(c.Dir, "backup")
	c.Ctl("backup", "save", backup)
	requireMatch(t, c.Ctl("backup", "check", backup), `tenants +1, with 1 keys`)
	events := client.Watch(ctx, "lost", clientv3.WithRev(1))
	lost := ok(client.Put(ctx, "lost", "value"))(t).Header
	requireEqual(t, "events before the restore", len((<-events).Events), 1)
	c.Restore(backup)

	cancelled := <-events
	requireError(t, cancelled.Err(), rpctypes.ErrCompacted)
	restored := ok(client.Get(ctx, "", allKeys))(t)
	requireEqual(t, "the revision has jumped", restored.Header.Revision > lost.Revision+1e9, true)
	requireEqual(t, "the compacted revision", cancelled.CompactRevision, restored.Header.Revision)
	requireEqual(t, "equal cluster ids", restored.Header.ClusterId == lost.ClusterId, false)
	requireMatch(t, fmt.Sprint(restored.Kvs), `^\[key:"kept" +create_revision:2 +mod_revision:2 +version:1 +value:"old" +lease:\d+\]$`)
	requireError(t, failure(client.Get(ctx, "kept", clientv3.WithRev(2))), rpctypes.ErrCompacted)
	requireEqual(t, "the next revision", ok(client.Revoke(ctx, lease))(t).Header.Revision, restored.Header.Revision+1)
}
