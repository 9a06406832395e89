package etcd_test

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// putMany writes the keys prefix0, prefix1 and so on, a hundred in each transaction.
func putMany(t *testing.T, client *clientv3.Client, prefix string, count int, value string) {
	for first := 0; first < count; first += 100 {
		var puts []clientv3.Op
		for i := first; i < min(first+100, count); i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, i), value))
		}
		ok(client.Txn(bounded(t)).Then(puts...).Commit())(t)
	}
}

func TestUsageNamesTheLargestPrefixesAndKeys(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	client := c.Client(clientv3.Config{})
	requireCtl(t, c, 0, `^0 B in 0 keys at revision 1\n$`, "tenant", "usage", cluster.Tenant)
	putMany(t, client, "/registry/events/default/", 6000, "v") // more than a page
	putMany(t, client, "/registry/pods/shop/", 2, strings.Repeat("v", 100_000))
	ok(client.Put(bounded(t), "flat", ""))(t)
	requireCtl(t, c, 0, `in 6003 keys .*\n\n.*PREFIX\n.* 99% +6002 +/registry/\n.* 82% +6000 +/registry/events/default/\n`+
		`.* 17% +2 +/registry/pods/shop/\n\n.*KEY\n97\.8 KiB +8% +1 +/registry/pods/shop/0\n`, "tenant", "usage", cluster.Tenant)
	requireCtl(t, c, 0, `"bytes": 200298, "key_count": 2, .*"keys": \[\{[^{]*\}\]`,
		"tenant", "usage", cluster.Tenant, "--prefix=/registry/p", "--limit=1", "-o=json")
	requireCtl(t, c, 3, "no tenant other", "tenant", "usage", "other")
}
