package etcd_test

import (
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// markTime returns a time between the earlier writes and the later ones.
func markTime() string {
	time.Sleep(2 * time.Millisecond) // revisions have whole milliseconds
	defer time.Sleep(2 * time.Millisecond)
	return time.Now().Format(time.RFC3339Nano)
}

func TestHistoryNamesTheCallerAndUndoBringsKeysBack(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{})
	client, ctx := addTenant(c, "alice"), bounded(t)
	for _, key := range []string{"/pods/a", "/secrets/a", "/secrets/b", "/other"} {
		ok(client.Put(ctx, key, "old"))(t)
	}
	lease := ok(client.Grant(ctx, 3600))(t).ID
	ok(client.Put(ctx, "/pods/lock", "held", clientv3.WithLease(lease)))(t)
	before := markTime()
	ok(client.Delete(ctx, "/", clientv3.WithPrefix()))(t)
	ok(client.Put(ctx, "/secrets/b", "new"))(t)
	last := ok(client.Put(ctx, "/secrets/c", "new"))(t).Header.Revision
	ok(client.Revoke(ctx, lease))(t)
	ok(client.Compact(ctx, last))(t)
	c.Restart(syscall.SIGKILL)

	tenant := func(code int, pattern, verb string, flags ...string) {
		t.Helper()
		requireCtl(t, c, code, pattern, append([]string{"tenant", verb, "alice"}, flags...)...)
	}
	tenant(0, `KEY\n +7 +20\S+Z +User:alice +127\.0\.0\.1 +deleted +/pods/a\n +2 .* created +/pods/a\n\n.* back to revision 1`, "history", "--key=/pods/a")
	tenant(0, `KEY\n(.*/secrets/.\n){4}\n`, "history", "--prefix=/secrets/", "--since", before)
	tenant(0, `earlier changes`, "history", "--limit=1")
	tenant(0, "exported 4 keys and 0 leases of tenant alice at revision 6", "export", filepath.Join(c.Dir, "old.db"), "--at", before)
	tenant(1, "reach back only", "undo", "--prefix=/", "--to=1h")
	tenant(2, "--to or --revision", "undo", "--prefix=/")
	tenant(1, "add --yes", "undo", "--prefix=/", "--revision=6")
	tenant(0, "would return 3 keys", "undo", "--prefix=/", "--revision=6", "--dry-run")

	events := client.Watch(ctx, "/", clientv3.WithPrefix(), clientv3.WithRev(last+1))
	tenant(0, `restore +/pods/a\nskip: .*lease +/pods/lock\nrestore +/secrets/a\nskip: changed.*\nskip: new.*\n(?s:.*)returned 2 keys`,
		"undo", "--prefix=/pods/", "--prefix=/secrets/", "--to", before, "--yes")
	seen := ""
	for _, event := range (<-events).Events {
		seen += fmt.Sprintf("%s=%s@%d ", event.Kv.Key, event.Kv.Value, event.Kv.ModRevision)
	}
	requireEqual(t, "the events", seen, "/pods/a=old@10 /secrets/a=old@10 ")
	tenant(0, `KEY\nrevert +/secrets/b\ndelete +/secrets/c\n`, "undo", "--prefix=/secrets/", "--revision=6", "--revert", "--delete-new", "--yes")
	tenant(0, `KEY\nskip: new and deleted +/secrets/c\nthere is nothing to undo`,
		"undo", "--prefix=/secrets/", "--revision=6", "--revert", "--delete-new")
	requireEqual(t, "a reverted value", string(ok(client.Get(ctx, "/secrets/b"))(t).Kvs[0].Value), "old")
	tenant(0, ` 11 +\S+ +undo.* deleted +/secrets/c`, "history", "--key=/secrets/c")
}
