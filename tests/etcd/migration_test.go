package etcd_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// fillForMigration writes keys with all kinds of fields and histories. They need several steps of an import.
func fillForMigration(t *testing.T, client *clientv3.Client) {
	ctx := bounded(t)
	lease := ok(client.Grant(ctx, 3600))(t).ID
	ok(client.Grant(ctx, 7200))(t)
	for batch := range 30 {
		var puts []clientv3.Op
		for i := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprint("many/", (batch*70+i)%2000), strings.Repeat("v", i*20)))
		}
		ok(client.Txn(ctx).Then(puts...).Commit())(t)
	}
	ok(client.Delete(ctx, "many/19", clientv3.WithPrefix()))(t)
	compacted := ok(client.Put(ctx, "many/19", "created again"))(t).Header.Revision
	ok(client.Compact(ctx, compacted, clientv3.WithCompactPhysical()))(t)
	ok(client.Put(ctx, "\x00\xff", "\xff\x00", clientv3.WithLease(lease)))(t)
	ok(client.Put(ctx, "large", strings.Repeat("x", 1_400_000)))(t)
	revoked := ok(client.Grant(ctx, 3600))(t).ID
	ok(client.Put(ctx, "many/5", "ends with its lease", clientv3.WithLease(revoked)))(t)
	ok(client.Revoke(ctx, revoked))(t)
}

// storeContents has a line for each key and lease, with all its fields.
type storeContents struct {
	revision int64
	lines    []string
}

func readContents(t *testing.T, client *clientv3.Client) storeContents {
	ctx := bounded(t)
	all := ok(client.Get(ctx, "", clientv3.WithPrefix()))(t)
	contents := storeContents{revision: all.Header.Revision}
	for _, kv := range all.Kvs {
		contents.lines = append(contents.lines,
			fmt.Sprintf("%q %d %d %d %x %q", kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, kv.Value))
	}
	for _, lease := range ok(client.Leases(ctx))(t).Leases {
		found := ok(client.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys()))(t)
		contents.lines = append(contents.lines, fmt.Sprintf("lease %x %d %q", lease.ID, found.GrantedTTL, found.Keys))
	}
	slices.Sort(contents.lines)
	return contents
}

func requireSameContents(t *testing.T, got, want storeContents) {
	t.Helper()
	for i := range min(len(got.lines), len(want.lines)) {
		if got.lines[i] != want.lines[i] {
			t.Fatalf("got %.200s, want %.200s", got.lines[i], want.lines[i])
		}
	}
	requireEqual(t, "keys and leases", len(got.lines), len(want.lines))
}

func saveSnapshot(t *testing.T, from *cluster.Cluster) string {
	path := filepath.Join(t.TempDir(), "snapshot.db")
	ok(cluster.Output(etcdctl(from.Members[:1], "snapshot", "save", path)))(t)
	return path
}

// keepTenantBusy writes to another tenant. The returned function stops that, and checks that no write failed.
func keepTenantBusy(t *testing.T, c *cluster.Cluster) (stop func()) {
	c.CreateTenant("busy", "User:busy", "--password-file", c.File("password", "sesame"))
	client := c.Client(clientv3.Config{Endpoints: cluster.URLs(c.MembersOf("busy")...), Username: "busy", Password: "sesame"})
	ctx := bounded(t)
	revision := ok(client.Put(ctx, "many/0", ""))(t).Header.Revision
	running, cancel := context.WithCancel(ctx)
	var writer sync.WaitGroup
	writer.Go(func() {
		for running.Err() == nil {
			revision++
			if put, err := client.Put(ctx, "many/0", strings.Repeat("busy", 1000)); err != nil || put.Header.Revision != revision {
				t.Errorf("the other tenant's write of revision %d: %v, %v", revision, put, err)
				return
			}
		}
	})
	stop = func() { cancel(); writer.Wait() }
	t.Cleanup(stop)
	return stop
}

func TestMigrationIntoATenantAndBackKeepsEveryField(t *testing.T) {
	t.Parallel()
	source := cluster.Start(t, cluster.Options{Etcd: true, Size: 1})
	fillForMigration(t, source.Client(clientv3.Config{}))
	original := readContents(t, source.Client(clientv3.Config{}))
	file := saveSnapshot(t, source)
	source.Members[0].Kill()

	c := cluster.Start(t, cluster.Options{})
	stop := keepTenantBusy(t, c)
	c.Ctl("tenant", "import", cluster.Tenant, file)
	c.AwaitHealthy()
	client, ctx := c.Client(clientv3.Config{}), bounded(t)
	imported := readContents(t, client)
	requireSameContents(t, imported, original)
	requireEqual(t, "the revision has grown", imported.revision > original.revision, true)
	requireError(t, failure(client.Get(ctx, "large", clientv3.WithRev(original.revision))), rpctypes.ErrCompacted)

	ok(client.Put(ctx, "many/1", "changed in the tenant"))(t)
	ok(client.Delete(ctx, "many/2"))(t)
	changed := readContents(t, client)
	file = saveSnapshot(t, c)
	stop()
	c.Restart(syscall.SIGKILL)
	requireSameContents(t, readContents(t, client), changed)

	status := ok(cluster.Output(cluster.Command(filepath.Join(cluster.EtcdPrograms, "etcdutl"), "snapshot", "status", file)))(t)
	requireEqual(t, "the revision in "+status, strings.Contains(status, fmt.Sprint(" ", changed.revision, ",")), true)
	back := cluster.Start(t, cluster.Options{Etcd: true, Size: 1, Snapshot: file}).Client(clientv3.Config{})
	restored := readContents(t, back)
	requireSameContents(t, restored, changed)
	requireEqual(t, "etcd's revision", restored.revision, changed.revision)
	// etcd must be able to rebalance and free the pages that we wrote.
	deleted := ok(back.Delete(ctx, "many/", clientv3.WithPrefix()))(t).Header.Revision
	ok(back.Compact(ctx, deleted, clientv3.WithCompactPhysical()))(t)
	requireEqual(t, "remaining keys", ok(back.Get(ctx, "", clientv3.WithPrefix()))(t).Count, 2)
}

// The etcd in PATH is 3.4 on Debian 12, and 3.5 on Debian 13.
func TestMigrationReadsTheSnapshotAndTheDatabaseOfEachEtcd(t *testing.T) {
	t.Parallel()
	for name, program := range map[string]string{"current": filepath.Join(cluster.EtcdPrograms, "etcd"), "system": "etcd"} {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				t.Skip(err)
			}
			c := cluster.Start(t, cluster.Options{Size: 1})
			url, peer, data := "http://"+cluster.FreeAddress(t), "http://"+cluster.FreeAddress(t), filepath.Join(c.Dir, "etcd")
			etcd := cluster.Spawn(t, data+".log", cluster.Command(program, "--data-dir", data, "--listen-client-urls", url,
				"--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
				"--initial-cluster", "default="+peer))
			source := ok(clientv3.New(clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop()}))(t)
			defer source.Close()
			cluster.Eventually(t, "etcd serves", func() error { return failure(source.Get(bounded(t), "a")) })
			t.Log("etcd", ok(source.Status(bounded(t), url))(t).Version)
			fillForMigration(t, source)
			ok(source.UserAdd(bounded(t), "alice", "sesame"))(t)
			original := readContents(t, source)
			saved, database := filepath.Join(c.Dir, "saved"), filepath.Join(data, "member/snap/db")
			ok(cluster.Output(cluster.Command(filepath.Join(cluster.EtcdPrograms, "etcdctl"), "--endpoints", url,
				"--command-timeout=60s", "snapshot", "save", saved)))(t)
			requireCtl(t, c, 2, "is in use", "tenant", "import", cluster.Tenant, database)
			etcd.End(syscall.SIGTERM)

			client := c.Client(clientv3.Config{})
			for _, file := range []string{saved, database} {
				before := ok(client.Put(bounded(t), "replaced", ""))(t).Header.Revision
				requireCtl(t, c, 0, `not imported: alice \(no role\).*--with-users`, "tenant", "import", cluster.Tenant, file, "--replace", "--yes")
				c.AwaitHealthy()
				imported := readContents(t, client)
				requireSameContents(t, imported, original)
				requireEqual(t, "the revision has grown", imported.revision > before, true)
			}
		})
	}
}

func TestMigrationChangesNothingIfRefusedOrDry(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	client := c.Client(clientv3.Config{})
	fillForMigration(t, client)
	good := saveSnapshot(t, c)
	file := ok(os.ReadFile(good))(t)
	c.Ctl("tenant", "create", "small", c.OwnPort("small"), "--max-bytes=1MiB")
	c.Ctl("tenant", "create", "one-lease", c.OwnPort("one-lease"), "--max-leases=1")
	before, history := readContents(t, client), c.Ctl("history", "--kind=tenant")

	for path, message := range map[string]string{
		c.File("half", string(file[:len(file)/2])):                                    "is truncated",
		c.File("nearly", string(file[:len(file)-1])):                                  "is truncated",
		c.File("changed", string(bytes.Replace(file, []byte("xx"), []byte("yy"), 1))): "SHA-256 does not match",
		c.File("empty", ""):             "is not an etcd snapshot",
		filepath.Join(c.Dir, "missing"): "No such file",
		c.Dir:                           "is not a regular file",
	} {
		requireCtl(t, c, 2, message, "tenant", "import", cluster.Tenant, path, "--replace")
	}
	requireCtl(t, c, 3, "unknown", "tenant", "import", "unknown", good)
	requireCtl(t, c, 4, "Add --replace", "tenant", "import", cluster.Tenant, good)
	requireCtl(t, c, 4, "--max-bytes", "tenant", "import", "small", good)
	requireCtl(t, c, 4, "--max-leases", "tenant", "import", "one-lease", good)
	requireCtl(t, c, 0, fmt.Sprint("would import ", len(before.lines)-2, " keys"),
		"tenant", "import", cluster.Tenant, good, "--replace", "--dry-run")

	after := readContents(t, client)
	requireSameContents(t, after, before)
	requireEqual(t, "the revision", after.revision, before.revision)
	requireEqual(t, "the tenants' history", c.Ctl("history", "--kind=tenant"), history)
}

func TestMigrationCanBeRepeatedAfterAnInterruption(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{})
	client, ctx := c.Client(clientv3.Config{}), bounded(t)
	for i := range 30 {
		ok(client.Put(ctx, fmt.Sprint(i), strings.Repeat("x", 1_000_000)))(t)
	}
	original, file := readContents(t, client), saveSnapshot(t, c)
	// An import can finish before it is killed, so this tries until one has not.
	cluster.Eventually(t, "an import is interrupted", func() error {
		importer := cluster.Spawn(t, filepath.Join(c.Dir, "import.log"), c.CtlCommand("tenant", "import", cluster.Tenant, file, "--replace", "--yes"))
		isServing := func() bool { return strings.Contains(c.Ctl("tenant", "describe", cluster.Tenant), "serving") }
		for importer.Running() && isServing() {
		}
		importer.End(syscall.SIGKILL)
		if isServing() {
			return fmt.Errorf("the tenant serves: %s", importer.Tail())
		}
		return nil
	})
	requireCtl(t, c, 0, `"text": "Tenant test does not serve[^}]*"kind": "tenant_importing"`, "status", "-o=json")
	c.Leader().Kill()
	c.Ctl("tenant", "import", cluster.Tenant, file, "--replace", "--yes")
	c.AwaitHealthy()
	requireSameContents(t, readContents(t, client), original)
}
