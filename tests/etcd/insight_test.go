package etcd_test

import (
	"errors"
	"fmt"
	"regexp"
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

// Each case makes fewer calls than the tenant "chatty", but causes more work.
func TestTopRanksTenantsByTheirCost(t *testing.T) {
	t.Parallel()
	for name, load := range map[string]func(t *testing.T, client *clientv3.Client){
		"lists": func(t *testing.T, client *clientv3.Client) {
			putMany(t, client, "/app/other/", 1000, "v")
			for range 20 {
				ok(client.Get(bounded(t), "/app/hot/", clientv3.WithRange("/b")))(t)
			}
		},
		"values": func(t *testing.T, client *clientv3.Client) {
			ok(client.Put(bounded(t), "/app/hot/key", strings.Repeat("v", 1_000_000)))(t)
		},
		"watches": func(t *testing.T, client *clientv3.Client) {
			var watches []clientv3.WatchChan
			for range 40 {
				watches = append(watches, client.Watch(bounded(t), "/app/hot/key"))
			}
			for range 30 {
				ok(client.Put(bounded(t), "/app/hot/key", "v"))(t)
				for _, watch := range watches {
					<-watch
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Options{Size: 1})
			costly, chatty := addTenant(c, "costly"), addTenant(c, "chatty")
			// A slow machine can take so long that the first calls have left the window.
			cluster.Eventually(t, "the costly tenant is first", func() error {
				for range 100 {
					ok(chatty.Get(bounded(t), "key"))(t)
				}
				load(t, costly)
				if top := c.Ctl("tenant", "top"); !regexp.MustCompile(`PREFIX\ncostly .* User:costly +/app/hot/\nchatty `).MatchString(top) {
					return errors.New(top)
				}
				return nil
			})
		})
	}
}

func TestTopCountsOpenConnectionsOfEachTenant(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	first, second := addTenant(c, "first"), addTenant(c, "second")
	awaitCount := func(tenant string, count int) {
		cluster.Eventually(t, "the connections are counted", func() error {
			if got := c.Members[0].AwaitMetrics().Sum("kvorum_tenant_connections", `tenant="`+tenant+`"`); got != float64(count) {
				return fmt.Errorf("%s has %v, and not %d", tenant, got, count)
			}
			return nil
		})
	}
	for _, client := range []*clientv3.Client{first, first, second} {
		ok(client.Get(bounded(t), "key"))(t)
	}
	awaitCount("first", 1)
	awaitCount("second", 1)
	requireCtl(t, c, 0, `"connections": "1"`, "tenant", "top", "first", "-o=json")
	cluster.Must(t, first.Close())
	awaitCount("first", 0)
	awaitCount("second", 1)
}

func TestTopAddsUpAllMembers(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{})
	for _, member := range c.Members {
		<-c.Client(clientv3.Config{Endpoints: cluster.URLs(member)}).Watch(bounded(t), "a/b", clientv3.WithCreatedNotify())
	}
	requireCtl(t, c, 0, `"watches": "3".*"connections": "[3-9]"`, "tenant", "top", "-o=json")
	cluster.Eventually(t, "the details are shown", func() error {
		ok(c.Client(clientv3.Config{}).Put(bounded(t), "a/b", "v"))(t)
		// The rest has no client, such as the search for the watches that a put concerns.
		if top := c.Ctl("tenant", "top", cluster.Tenant); !regexp.MustCompile(`(?s)\nUser:\S+ +([6-9]\d|100)%.*\n127\.0\.0\.1 +([6-9]\d|100)%.*\na/ `).MatchString(top) {
			return errors.New(top)
		}
		return nil
	})
	requireCtl(t, c, 3, "no tenant other", "tenant", "top", "other")
}
