package etcd_test

import (
	"fmt"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// These behaviours depend on time, on sizes or on chosen ids, so the differential test does not cover them.

func TestPeriodicProgress(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	client := c.Client(clientv3.Config{})
	stream := openWatch(t, client, &pb.WatchCreateRequest{Key: []byte("quiet"), WatchId: 1})
	cluster.Must(t, stream.Send(createRequest(&pb.WatchCreateRequest{Key: []byte("quiet"), WatchId: 2, ProgressNotify: true})))
	ok(stream.Recv())(t)
	revision := ok(client.Put(ctx, "other", ""))(t).Header.Revision
	for progress := int64(0); progress != revision; {
		response := ok(stream.Recv())(t)
		requireEqual(t, "the watch", response.WatchId, 2)
		requireEqual(t, "events", len(response.Events), 0)
		progress = response.Header.Revision
	}
}

func TestLeasesAreListedInTheOrderOfTheirGrants(t *testing.T) {
	t.Parallel()
	client, ctx := cluster.Start(t, cluster.Options{Etcd: *onEtcd, Size: 1}).Client(clientv3.Config{}), bounded(t)
	var granted []clientv3.LeaseStatus
	for range 8 {
		granted = append(granted, clientv3.LeaseStatus{ID: ok(client.Grant(ctx, 600))(t).ID})
	}
	requireEqual(t, "the leases", fmt.Sprint(ok(client.Leases(ctx))(t).Leases), fmt.Sprint(granted))
}

func TestLargeRevisionIsFragmentedOnRequest(t *testing.T) {
	t.Parallel()
	const keys = 6
	c, ctx := cluster.Start(t, cluster.Options{Etcd: *onEtcd, Size: 1}), bounded(t)
	client := c.Client(clientv3.Config{})
	for i := range keys {
		ok(client.Put(ctx, fmt.Sprint(i), strings.Repeat("v", 600<<10)))(t)
	}
	whole := openWatch(t, client, &pb.WatchCreateRequest{RangeEnd: fromKey, PrevKv: true})
	split := openWatch(t, client, &pb.WatchCreateRequest{RangeEnd: fromKey, PrevKv: true, Fragment: true})
	revision := ok(client.Delete(ctx, "", allKeys))(t).Header.Revision
	requireEqual(t, "events without fragments", len(ok(whole.Recv())(t).Events), keys)
	seen := ""
	for more := true; more; {
		response := ok(split.Recv())(t)
		requireEqual(t, "a fragment is below 2 MiB", len(response.Events) <= 3, true)
		requireEqual(t, "its revision", response.Header.Revision, revision)
		for _, event := range response.Events {
			seen += string(event.PrevKv.Key)
		}
		more = response.Fragment
	}
	requireEqual(t, "the events of all fragments", seen, "012345")
}

func TestQuotaNeedsNoUpkeep(t *testing.T) {
	t.Parallel()
	const quota, size = 1 << 20, 50 << 10
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, TenantFlags: []string{"--max-bytes=1MiB"}}), bounded(t)
	client, neighbour, value := c.Client(clientv3.Config{}), addTenant(c, "alice"), strings.Repeat("v", size)
	stored := 0
	for ; stored <= quota/size; stored++ {
		if _, err := client.Put(ctx, fmt.Sprint(stored), value); err != nil {
			requireError(t, err, rpctypes.ErrNoSpace)
			break
		}
	}
	requireEqual(t, "keys that fit", stored, quota/size)
	ok(neighbour.Put(ctx, "key", value))(t)
	requireEqual(t, "the neighbour's alarms", len(ok(neighbour.AlarmList(ctx))(t).Alarms), 0)
	requireMatch(t, fmt.Sprint(ok(client.AlarmList(ctx))(t).Alarms), "NOSPACE")
	status := ok(client.Status(ctx, c.Members[0].URL()))(t)
	requireMatch(t, fmt.Sprint(100*status.DbSize/status.DbSizeQuota, status.Errors), `^97 \[memberID:\d+ alarm:NOSPACE]$`)

	// The last of these wait for a trim, because the history would exceed the tenant's estimate.
	for i := range 3 * quota / size {
		ok(client.Put(ctx, fmt.Sprint(i%stored), value))(t)
	}
	cluster.Eventually(t, "the history is trimmed", func() error {
		if use := describeTenant(t, c); use.HistoryBytes+use.Bytes > 2*quota {
			return fmt.Errorf("%+v", use)
		}
		return nil
	})
	requireError(t, failure(client.Get(ctx, "0", clientv3.WithRev(2))), rpctypes.ErrCompacted)
	requireError(t, failure(client.Put(ctx, "new", value)), rpctypes.ErrNoSpace)
	ok(client.Delete(ctx, "0"))(t)
	requireEqual(t, "alarms after a deletion", len(ok(client.AlarmList(ctx))(t).Alarms), 0)
	ok(client.Put(ctx, "new", value))(t)
}

// Without an order, etcd sorts only the first keys, one more than the limit.
func TestALimitAppliesAfterTheSort(t *testing.T) {
	t.Parallel()
	client, ctx := cluster.Start(t, cluster.Options{Size: 1}).Client(clientv3.Config{}), bounded(t)
	for _, key := range []string{"c", "b", "a"} {
		ok(client.Put(ctx, key, ""))(t)
	}
	oldest := ok(client.Get(ctx, "", allKeys, clientv3.WithLimit(1), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortNone)))(t)
	requireEqual(t, "the oldest key", string(oldest.Kvs[0].Key), "c")
}
