package etcd_test

import (
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// etcd did the same up to 3.6, and Vitess finds its locks this way.
func TestKeysOnlyKeepsTheLease(t *testing.T) {
	t.Parallel()
	client, ctx := cluster.Start(t, cluster.Options{Size: 1}).Client(clientv3.Config{}), bounded(t)
	lease := ok(client.Grant(ctx, 600))(t).ID
	ok(client.Put(ctx, "key", "value", clientv3.WithLease(lease)))(t)
	listed := ok(client.Get(ctx, "", allKeys, clientv3.WithKeysOnly()))(t).Kvs[0]
	requireEqual(t, "the lease and the value", fmt.Sprint(listed.Lease, listed.Value), fmt.Sprint(lease, []byte{}))
}
