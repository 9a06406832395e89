package etcd_test

import (
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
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
