package etcd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// startWithPortCertificates returns a cluster with TLS, and its etcd-certificates-directory.
func startWithPortCertificates(t *testing.T, size int) (*cluster.Cluster, string) {
	directory := t.TempDir()
	flags := append([]string{"--etcd-certificates-directory=" + directory}, securedFlags...)
	return cluster.Start(t, cluster.Options{Size: size, TLS: true, NoTenant: true, Flags: flags}), directory
}

func TestMoveKeepsCertificatesAndAddresses(t *testing.T) {
	t.Parallel()
	c, certificates := startWithPortCertificates(t, 1)
	m := startMove(t, c, "app", cluster.Options{RequireCertificates: true})
	alice := m.etcd.Certificates("alice")
	login := []string{"--from-ca", alice + "/ca.crt", "--from-cert", alice + "/tls.crt", "--from-key", alice + "/tls.key"}
	client := m.etcd.Client(clientv3.Config{TLS: m.etcd.TLSConfig("alice")})
	requireHeld := holdLease(t, client, "lock", 60)

	c.CreateTenant("app", "User:ANONYMOUS", c.OwnPort("app"), "--advertise="+m.urls())
	requireCtl(t, c, 1, "etcd requires client certificates", m.arguments(m.stopCommand(), login...)...)
	requireCtl(t, c, 1, "name a subdirectory", "tenant", "alter", "app", "--server-certificate=../admin")
	requireCtl(t, c, 1, "use https://HOST:PORT", "tenant", "alter", "app", "--advertise=etcd:2379")
	requireCtl(t, c, 1, "serves no plaintext", "tenant", "alter", "app", "--advertise=http://etcd:2379")
	c.Ctl("tenant", "alter", "app", "--server-certificate=app", "--client-ca", alice+"/ca.crt", "--require-certificate")
	awaitClosed(t, c.MembersOf("app")[0])
	requireCtl(t, c, 0, "(?s)server certificate of tenant app has expired, or.*app/tls.crt", "status")
	requireCtl(t, c, 4, "certificate of tenant app is missing", m.arguments("false", login...)...)
	cluster.Must(t, os.Symlink(m.etcd.Certificates("controller-1"), filepath.Join(certificates, "app")))
	c.AwaitPort("app")

	requireCtl(t, c, 2, "missing or not executable", m.arguments("./typo.sh", login...)...)
	requireCtl(t, c, 0, `(?s)shortest lease has 60 s.*would move 1 key, 1 lease`, m.arguments("false", append(login, "--dry-run")...)...)
	writes := startLedger(t, client, "")
	requireCtl(t, c, 0, "moved .* 1 lease and 0 users", m.arguments(m.stopCommand(), login...)...)
	writes.verify(1)
	requireHeld()
	requireEqual(t, "the member's URLs", fmt.Sprint(ok(client.MemberList(bounded(t)))(t).Members[0].ClientURLs), "["+m.urls()+"]")

	requireCtl(t, c, 4, "is in use", m.arguments("true", login...)...)
	requireCtl(t, c, 1, "is a tenant of Kvorum", m.arguments("true", append(login, "--replace")...)...)
}

func TestAFrozenTenantEndsStreamsAndStaysFrozenInBackups(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	client, backup := clientOf(c), filepath.Join(c.Dir, "backup")
	lease := ok(client.Grant(ctx, 60))(t).ID
	ok(client.Put(ctx, "lock", "", clientv3.WithLease(lease)))(t)
	watch := openWatch(t, client, &pb.WatchCreateRequest{Key: []byte("lock")})
	renewals := ok(pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx))(t)
	cluster.Must(t, renewals.Send(&pb.LeaseKeepAliveRequest{ID: int64(lease)}))
	ok(renewals.Recv())(t)

	requireCtl(t, c, 0, "froze tenant test at revision 2", "tenant", "freeze", cluster.Tenant)
	requireMatch(t, fmt.Sprint(failure(watch.Recv())), "code = Unavailable")
	requireMatch(t, fmt.Sprint(failure(renewals.Recv())), "code = Unavailable")
	for _, call := range []string{"kv/put", "kv/range"} {
		requireMatch(t, postJSON(t, c.Members[0], call, `{"key": "YQ==", "serializable": true}`), "no leader")
	}
	requireCtl(t, c, 0, "(?s)Tenant test is frozen.*test +frozen", "status")
	requireCtl(t, c, 0, "lock", "tenant", "history", cluster.Tenant)
	requireCtl(t, c, 0, "lock", "tenant", "usage", cluster.Tenant)
	requireCtl(t, c, 1, "no TLS", "tenant", "alter", cluster.Tenant, "--require-certificate")

	c.Backup(backup)
	c.Ctl("tenant", "delete", cluster.Tenant, "--yes")
	requireCtl(t, c, 0, "It is frozen until", "tenant", "import", cluster.Tenant, backup, "--with-users", "--lock-holders-stopped", "--allow-anonymous")
	requireCtl(t, c, 1, "no client has used", "tenant", "thaw", cluster.Tenant)
	c.RestoreWithoutResume(backup)
	requireCtl(t, c, 0, "test +frozen", "tenant", "list")
	requireCtl(t, c, 0, "still waits after a restore", "tenant", "thaw", cluster.Tenant)
	c.Ctl("cluster", "resume")
	requireCtl(t, c, 0, "test +held", "tenant", "list")
}

func TestMoveFromEachVersion(t *testing.T) {
	needAllFaults(t)
	programs := map[string]string{"3.4": "/usr/bin/etcd", "3.6": cluster.Programs + "/etcd-3.6/etcd", "3.7": cluster.EtcdPrograms + "/etcd"}
	for version, program := range programs {
		for _, hasUsers := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/users=%v", version, hasUsers), func(t *testing.T) {
				requireMatch(t, ok(cluster.Output(cluster.Command(program, "--version")))(t), "etcd Version: "+version)
				m := startPlainMove(t, 3, cluster.Options{EtcdProgram: program})
				client, login := clientOf(m.etcd), []string{}
				fillForMigration(t, client)
				if hasUsers {
					ok(client.UserAdd(bounded(t), "app", passwordOf("app")))(t)
					grantPrefix(t, client, "app")
					enableAuthentication(t, client, "sesame")
					requireCtl(t, m.kvorum, 1, "--from-user", m.arguments("false")...)
					client = m.etcd.Client(clientv3.Config{Username: "app", Password: passwordOf("app")})
					login = []string{"--from-user=root", "--from-password-file=" + m.etcd.File("password", "sesame")}
				}
				root := m.etcd.Client(clientv3.Config{Username: "root", Password: "sesame"})
				before := readContents(t, root)
				requireHeld, writes := holdLease(t, client, "/app/lock", 30), startLedger(t, client, "/app/")
				// A survivor is found although it answers nothing without a login.
				requireCtl(t, m.kvorum, 1, "etcd still answers", m.arguments("true", append(login, "--timeout=8s")...)...)
				ok(cluster.Output(m.command(login...)))(t)
				writes.verify(1)
				requireHeld()
				after := strings.Join(readContents(t, root).lines, "\n")
				for _, line := range before.lines {
					requireEqual(t, brief(line)+" has moved", strings.Contains(after, line), true)
				}
				if hasUsers {
					requireMatch(t, fmt.Sprint(failure(client.Get(bounded(t), "large"))), "permission denied")
				}
			})
		}
	}
}

func TestMoveWarnsOfAShortLeaseAndReplacesAUsedTenant(t *testing.T) {
	needAllFaults(t)
	m := startPlainMove(t, 1, cluster.Options{})
	client := clientOf(m.etcd)
	fillMegabytes(t, client, "/filler/", 50)
	holdLease(t, client, "short", 2)
	holdLease(t, clientOf(m.kvorum, m.kvorum.MembersOf("app")...), "rehearsal", 3)
	requireCtl(t, m.kvorum, 4, "--replace", m.arguments("false")...)
	requireCtl(t, m.kvorum, 0, `(?s)pause will outlast the shortest lease, which has 2 s.*waits up to 3 s.*Step 3`,
		m.arguments(m.stopCommand(), "--replace")...)
	cluster.Eventually(t, "the tenant serves", func() error { return failure(client.Get(bounded(t), "short")) })
	requireEqual(t, "the old keys", ok(client.Get(bounded(t), "rehearsal"))(t).Count, 0)
}

// fillMegabytes writes values of 2,000 bytes, which is usual for Kubernetes' objects.
func fillMegabytes(t *testing.T, client *clientv3.Client, prefix string, megabytes int) {
	for batch := range megabytes * 5 {
		var puts []clientv3.Op
		for i := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, batch, "/", i), strings.Repeat("v", 2000)))
		}
		ok(client.Txn(bounded(t)).Then(puts...).Commit())(t)
	}
}
