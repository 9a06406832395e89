package etcd_test

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

func gzipped(t *testing.T, path string) []byte {
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	ok(writer.Write(ok(os.ReadFile(path))(t)))(t)
	requireEqual(t, "the error of gzip", writer.Close(), nil)
	return packed.Bytes()
}

// fillTeams gives the prefixes a/ and b/ a key with a lease and one without, and grants a lease without keys.
func fillTeams(t *testing.T, client *clientv3.Client) {
	ctx := bounded(t)
	for _, team := range []string{"a/", "b/"} {
		ok(client.Put(ctx, team+"plain", strings.Repeat(team, 300_000)))(t)
		ok(client.Put(ctx, team+"leased", team, clientv3.WithLease(ok(client.Grant(ctx, 3600))(t).ID)))(t)
	}
	ok(client.Grant(ctx, 3600))(t)
}

// onlyTeam returns the keys with the prefix, and their leases.
func onlyTeam(all storeContents, prefix string) storeContents {
	all.lines = slices.DeleteFunc(slices.Clone(all.lines), func(line string) bool { return !strings.Contains(line, `"`+prefix) })
	return all
}

func TestImportTakesBackupsGzipPipesAndPrefixes(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	client, other := c.Client(clientv3.Config{}), addTenant(c, "other")
	fillTeams(t, client)
	ok(other.Put(bounded(t), "a/foreign", "v"))(t)
	original, snapshot, backup := readContents(t, client), saveSnapshot(t, c), filepath.Join(c.Dir, "backup")
	c.Ctl("backup", "save", backup)

	packed := gzipped(t, snapshot)
	for _, file := range []string{backup, c.File("backup.gz", string(gzipped(t, backup))), c.File("snapshot.gz", string(packed)), "-"} {
		ok(client.Put(bounded(t), "later", "v"))(t)
		command := c.CtlCommand("tenant", "import", cluster.Tenant, file, "--replace", "--yes")
		command.Stdin = bytes.NewReader(packed)
		ok(cluster.Output(command))(t)
		requireSameContents(t, readContents(t, client), original)
	}

	whole := ok(os.ReadFile(backup))(t)
	for pattern, args := range map[string][]string{
		"damaged gzip":       {c.File("cut.gz", string(packed[:len(packed)-1]))},
		"cut.backup: ":       {c.File("cut.backup", string(whole[:len(whole)-1]))},
		"has no tenant none": {backup, "--from-tenant=none"},
		"needs a backup":     {snapshot, "--from-tenant=other"},
		"excludes":           {snapshot, "--prefix=a/"},
	} {
		requireCtl(t, c, 2, pattern, append([]string{"tenant", "import", cluster.Tenant, "--replace", "--yes"}, args...)...)
	}
	requireCtl(t, c, 4, "needs an empty tenant", "tenant", "import", cluster.Tenant, snapshot, "--prefix=a/")
	requireSameContents(t, readContents(t, client), original)

	ok(other.Delete(bounded(t), "a/foreign"))(t)
	requireCtl(t, c, 2, "no key has the prefix", "tenant", "import", "other", snapshot, "--prefix=c/")
	requireCtl(t, c, 1, "(?s)erases the history.*--yes", "tenant", "import", "other", backup, "--from-tenant", cluster.Tenant, "--prefix=a/")
	c.Ctl("tenant", "import", "other", backup, "--from-tenant", cluster.Tenant, "--prefix=a/", "--yes")
	requireSameContents(t, readContents(t, other), onlyTeam(original, "a/"))
}

// restoreInEtcd returns the contents of an etcd that starts from the snapshot.
func restoreInEtcd(t *testing.T, snapshot string) storeContents {
	etcd := cluster.Start(t, cluster.Options{Etcd: true, Size: 1, Snapshot: snapshot})
	defer etcd.Members[0].Kill()
	return readContents(t, etcd.Client(clientv3.Config{}))
}

func TestEtcdRestoresEveryExport(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1})
	client, backup := c.Client(clientv3.Config{}), filepath.Join(c.Dir, "backup")
	requireExport := func(want storeContents, flags ...string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "export.db")
		c.Ctl(append([]string{"tenant", "export", cluster.Tenant, file}, flags...)...)
		restored := restoreInEtcd(t, file)
		requireSameContents(t, restored, want)
		requireEqual(t, "the revision", restored.revision, want.revision)
	}
	requireExport(storeContents{revision: 1})
	fillTeams(t, client)
	original := readContents(t, client)
	c.Ctl("backup", "save", backup)
	requireExport(original)

	before := markTime()
	ok(client.Put(bounded(t), "b/plain", "changed"))(t)
	ok(client.Put(bounded(t), "b/new", ""))(t)
	ok(client.Compact(bounded(t), ok(client.Delete(bounded(t), "a/plain"))(t).Header.Revision))(t)
	requireExport(onlyTeam(readContents(t, client), "a/"), "--prefix=a/") // whose keys are older than its revision
	requireExport(onlyTeam(original, ""), "--at", before)                 // which omits the lease without keys
	ok(client.Revoke(bounded(t), clientv3.LeaseID(ok(client.Get(bounded(t), "b/leased"))(t).Kvs[0].Lease)))(t)
	requireExport(onlyTeam(original, "b/plain"), "--at", before, "--prefix=b/")

	c.Members[0].Kill()
	requireExport(onlyTeam(original, "b/"), "--from-backup", backup, "--prefix=b/")
	requireCtl(t, c, 2, "has no tenant none", "tenant", "export", "none", filepath.Join(c.Dir, "none"), "--from-backup", backup)
}
