package etcd_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// smallMemoryFlag leaves 12 MiB for data, of which storedKeys keys of storedValueBytes take more than half.
const (
	smallMemoryFlag  = "--memory-bytes=64MiB"
	storedKeys       = 60
	storedValueBytes = 100_000
)

func TestImportBeyondTheMemoryDeletesNothing(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, Flags: []string{smallMemoryFlag}}), bounded(t)
	fillKeys(ctx, t, c.Client(clientv3.Config{}), storedKeys, storedValueBytes)
	file := filepath.Join(c.Dir, "export.db")
	c.Ctl("tenant", "export", cluster.Tenant, file)
	c.CreateTenant("other", "User:ANONYMOUS")
	other := clientOf(c, c.MembersOf("other")...)
	ok(other.Put(ctx, "kept", "value"))(t)

	requireCtl(t, c, 4, `needs 7\.\d MiB more memory`, "tenant", "import", "other", file, "--replace", "--yes")
	requireEqual(t, "kept keys", ok(other.Get(ctx, "kept"))(t).Count, 1)
	c.Ctl("tenant", "import", cluster.Tenant, file, "--replace", "--yes")
}

func TestStalledSnapshotEndsWhenItsOldValuesExceedTheMemory(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, Flags: []string{smallMemoryFlag}}), bounded(t)
	writer := c.Client(clientv3.Config{})
	fillKeys(ctx, t, writer, storedKeys, storedValueBytes)
	// A fixed window keeps the client from buffering the whole snapshot.
	reader := c.Client(clientv3.Config{DialOptions: []grpc.DialOption{grpc.WithStaticStreamWindowSize(64 << 10)}})
	stream := ok(pb.NewMaintenanceClient(reader.ActiveConnection()).Snapshot(ctx, &pb.SnapshotRequest{}))(t)
	ok(stream.Recv())(t)

	member, next := c.Leader(), 0
	cluster.Eventually(t, "the member has ended the download", func() error {
		if member.AwaitMetrics().Sum("kvorum_tenant_refusals_total") > 0 {
			return nil
		}
		var puts []clientv3.Op
		for range 10 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%07d", filledPrefix, next%storedKeys), randomValue(storedValueBytes)))
			next++
		}
		// A write can time out while it waits for the history's trim.
		return errors.Join(fmt.Errorf("it still runs after %d writes", next), failure(writer.Txn(ctx).Then(puts...).Commit()))
	})
	var err error
	for err == nil {
		_, err = stream.Recv()
	}
	requireEqual(t, "the download's end", status.Code(err), codes.ResourceExhausted)
}
