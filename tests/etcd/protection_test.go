package etcd_test

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// startFromProtected starts an etcd from the snapshot, and checks that it refuses a client without a login.
func startFromProtected(t *testing.T, snapshot string) *cluster.Cluster {
	t.Helper()
	etcd := cluster.Start(t, cluster.Options{Etcd: true, Size: 1, Snapshot: snapshot})
	requireError(t, failure(etcd.Client(clientv3.Config{}).Get(bounded(t), "/shop/key")), rpctypes.ErrUserEmpty)
	return etcd
}

func TestAProtectedTenantMovesIntoAProtectedEtcd(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	admin := c.Client(clientv3.Config{})
	ok(admin.UserAdd(ctx, "shop", passwordOf("shop")))(t)
	grantPrefix(t, admin, "shop")
	ok(admin.Put(ctx, "/shop/key", "private"))(t)
	enableAuthentication(t, admin, "lost with the move")
	changeTenant(c, "bind", cluster.Tenant, "--principal=User:reader", "--read-only", passwordFlag(c, "reader"))

	file := filepath.Join(c.Dir, "export.db")
	changeTenant(c, "bind", cluster.Tenant, "--principal=User:long", "--password-file", c.File("long", strings.Repeat("x", 73)))
	requireCtl(t, c, 0, "lacks the passwords of User:long\\.", "tenant", "describe", cluster.Tenant)
	requireCtl(t, c, 0, "passwords of long\\.", "tenant", "export", cluster.Tenant, file,
		"--root-password-file", c.File("root", passwordOf("root")))
	etcd := startFromProtected(t, file)
	requireError(t, failure(etcd.Client(clientv3.Config{}).Authenticate(ctx, "long", "")), rpctypes.ErrAuthFailed)
	ok(logIn(etcd, "root").UserDelete(ctx, "long"))(t)
	for _, user := range []string{"shop", "reader"} {
		requireEqual(t, "the value", string(ok(logIn(etcd, user).Get(ctx, "/shop/key"))(t).Kvs[0].Value), "private")
		requireError(t, failure(logIn(etcd, user).Put(ctx, "/other", "")), rpctypes.ErrPermissionDenied)
	}
	ok(logIn(etcd, "shop").Put(ctx, "/shop/key", "moved"))(t)

	// Passwords that came from etcd work there again, and a client's snapshot has only that client.
	ok(cluster.Output(etcdctl(etcd.Members, "--user=root:"+passwordOf("root"), "snapshot", "save", file)))(t)
	c.CreateTenant("open", "User:ANONYMOUS")
	requireCtl(t, c, 1, "were protected.*--with-users", "tenant", "import", "open", file)
	changeTenant(c, "import", cluster.Tenant, file, "--with-users", "--replace", "--yes")
	changeTenant(c, "bind", cluster.Tenant, "--principal=User:reader", "--read-write")
	for user, users := range map[string]string{"root": "[reader root shop]", "reader": "[reader root]"} {
		ok(cluster.Output(etcdctl(c.Members, "--user="+user+":"+passwordOf(user), "snapshot", "save", file)))(t)
		restored := logIn(startFromProtected(t, file), user)
		requireEqual(t, "the users", fmt.Sprint(ok(restored.UserList(ctx))(t).Users), users)
	}
}

func pemOf(authority *tls.Certificate) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Certificate[0]}))
}

func TestATenantsAuthoritiesRotateAndReturnFromABackup(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, TLS: true, NoTenant: true, Flags: securedFlags}), bounded(t)
	old, next := newAuthority(t, "old-ca"), newAuthority(t, "next-ca")
	addOpenTenant(c, "kube", clientCAFlag(c, old), "--require-certificate", "--max-bytes=5MiB")
	first := clientWith(c, "kube", certify(t, old, named("first")), clientv3.Config{})
	second := clientWith(c, "kube", certify(t, next, named("second")), clientv3.Config{})
	stream := openWatch(t, first, &pb.WatchCreateRequest{Key: []byte("key")})

	list := "-----BEGIN X509 CRL-----\nAA==\n-----END X509 CRL-----\n"
	requireCtl(t, c, 2, "would ignore.*X509 CRL", "tenant", "alter", "kube", "--client-ca", c.File("list", pemOf(old)+list))
	bundle := pemOf(old) + "\n\ufeff  " + strings.ReplaceAll(pemOf(next), "\n", "\n  ")
	changeTenant(c, "alter", "kube", "--client-ca", c.File("bundle", bundle))
	requireCtl(t, c, 0, `client CA: CN=old-ca, valid until .*\nclient CA: CN=next-ca.*\nstrangers: none`, "tenant", "describe", "kube")
	ok(second.Put(ctx, "key", "value"))(t)
	requireEqual(t, "events on the trusted connection", len(ok(stream.Recv())(t).Events), 1)
	requireCtl(t, c, 0, "User:second .* created", "tenant", "history", "kube")
	changeTenant(c, "alter", "kube", clientCAFlag(c, next))
	requireEqual(t, "the untrusted connection has ended", failure(stream.Recv()) != nil && ctx.Err() == nil, true)

	cluster.Eventually(t, "the metrics have the CA's expiry", func() error {
		if left := c.Members[0].AwaitMetrics().Sum("kvorum_tenant_client_ca_expiry_seconds"); left < 3000 || left > 3600 {
			return fmt.Errorf("%v s are left", left)
		}
		return nil
	})
	cluster.Eventually(t, "the status has the CA's expiry", func() error {
		if text, _ := c.CtlCommand("status").CombinedOutput(); !strings.Contains(string(text), "CA of tenant kube expires in 1 h") {
			return fmt.Errorf("it is %s", text)
		}
		return nil
	})

	backup := filepath.Join(c.Dir, "backup")
	c.Backup(backup)
	changeTenant(c, "delete", "kube", "--yes")
	requireCtl(t, c, 3, "Add --with-users", "tenant", "import", "kube", backup)
	changeTenant(c, "import", "kube", backup, "--with-users")
	c.AwaitPort("kube")
	requireMatch(t, contents(t, second), " key=value$")
	requireEqual(t, "a stranger", postWith(t, c, "kube", nil, "kv/range", `{"key":"YQ=="}`), "closed")
	requireCtl(t, c, 0, `of 5\.0 MiB`, "tenant", "describe", "kube")
}

func TestALoginOfAMovedTenantIsRefusedOnTheMainPort(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true}), bounded(t)
	running := addTenant(c, "app")
	changeTenant(c, "alter", "app", c.OwnPort("app"))
	requireCtl(t, c, 1, "tenant app has used the port main", "tenant", "create", "dns", "--principal=User:ANONYMOUS")
	changeTenant(c, "create", "dns", "--principal=User:ANONYMOUS", "--allow-anonymous")
	anonymous := c.Client(clientv3.Config{})
	requireError(t, failure(running.Put(ctx, "key", "of app")), rpctypes.ErrAuthFailed)
	requireError(t, failure(anonymous.Authenticate(ctx, "app", passwordOf("app"))), rpctypes.ErrAuthFailed)
	requireError(t, failure(anonymous.Authenticate(ctx, "other", "any")), rpctypes.ErrAuthNotEnabled)
	requireEqual(t, "the anonymous tenant", contents(t, anonymous), "revision 1")
}

func TestAnImportOutwaitsTheHoldersOfLocks(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	client := c.Client(clientv3.Config{})
	ok(client.Put(ctx, "key", "value"))(t)
	file := saveSnapshot(t, c)
	hold := func(ttl int64) {
		lease := ok(client.Grant(ctx, ttl))(t).ID
		ok(client.KeepAlive(ctx, lease))(t)
		ok(client.Put(ctx, fmt.Sprint("lock", ttl), "", clientv3.WithLease(lease)))(t)
	}
	hold(3600)
	hold(4)
	start := time.Now()
	requireCtl(t, c, 0, `(?s)not wait for 1 lease.*waits up to 4 s`, "tenant", "import", cluster.Tenant, file, "--replace", "--yes")
	requireEqual(t, "the import has waited", time.Since(start) >= 4*time.Second, true)
	c.AwaitHealthy()
	hold(300)
	changeTenant(c, "import", cluster.Tenant, file, "--replace", "--yes", "--lock-holders-stopped")

	imported := markTime()
	ok(client.Delete(ctx, "key"))(t)
	requireCtl(t, c, 0, "returned 1 key", "tenant", "undo", cluster.Tenant, "--prefix=k", "--to", imported, "--yes")
}

func TestARestoreOutwaitsLocksAndEndsTokens(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true}), bounded(t)
	client := addTenant(c, "app")
	ok(client.Revoke(ctx, ok(client.Grant(ctx, 300))(t).ID))(t)
	token := ok(client.Authenticate(ctx, "app", passwordOf("app")))(t).Token
	backup := filepath.Join(c.Dir, "backup")
	c.Backup(backup)

	c.RestoreWithoutResume(backup)
	requireCtl(t, c, 0, `tenant app serves in [23]\d\d s`, "cluster", "resume")
	read := func() error {
		withToken := metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
		connection := c.Client(clientv3.Config{}).ActiveConnection()
		return rpctypes.Error(failure(pb.NewKVClient(connection).Range(withToken, &pb.RangeRequest{Key: []byte("key")}, grpc.WaitForReady(true))))
	}
	requireError(t, read(), rpctypes.ErrNoLeader)
	text, _ := c.CtlCommand("status").CombinedOutput()
	requireMatch(t, string(text), `Tenant app does not serve for another [23]\d\d s`)

	c.Ctl("cluster", "resume", "--lock-holders-stopped")
	cluster.Eventually(t, "a client logs in again", func() error { return failure(client.Put(ctx, "key", "value")) })
	requireError(t, read(), rpctypes.ErrInvalidAuthToken)
}

func TestMemberIDsDifferAsDoubles(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{})
	ids := map[float64]bool{}
	for _, member := range ok(c.Client(clientv3.Config{}).MemberList(bounded(t)))(t).Members {
		ids[float64(member.ID)] = true
	}
	requireEqual(t, "the distinct ids", len(ids), len(c.Members))
}

func TestUndoAsksWhichValueADeletedKeyGets(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	client := c.Client(clientv3.Config{})
	for _, put := range [][2]string{{"/a", "100"}, {"/b", "100"}, {"/a", "70"}, {"/b", "70"}, {"/young", "1"}} {
		ok(client.Put(ctx, put[0], put[1]))(t)
	}
	ok(client.Delete(ctx, "/", clientv3.WithPrefix()))(t)
	undo := func(code int, pattern string, flags ...string) {
		t.Helper()
		requireCtl(t, c, code, pattern, append([]string{"tenant", "undo", cluster.Tenant, "--prefix=/", "--revision=3", "--yes"}, flags...)...)
	}
	undo(4, "/a.* was written after revision 3.*--deleted-values")
	undo(4, "/young.* was written", "--match=young")
	undo(1, "not a regular expression", "--match=(")
	undo(0, "returned 1 key", "--deleted-values=target", "--match=b|young")
	undo(0, "returned 2 keys", "--deleted-values=last")
	requireEqual(t, "the tenant", contents(t, client), "revision 9 /a=70 /b=100 /young=1")
}
