package etcd_test

import (
	"fmt"
	"io"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

func enableAuthentication(t *testing.T, client *clientv3.Client, rootPassword string) {
	t.Helper()
	ctx := bounded(t)
	ok(client.UserAdd(ctx, "root", rootPassword))(t)
	ok(client.UserGrantRole(ctx, "root", "root"))(t)
	ok(client.AuthEnable(ctx))(t)
}

// grantPrefix gives a user the role of the same name, which can read and write the keys under /NAME/.
func grantPrefix(t *testing.T, root *clientv3.Client, name string) {
	t.Helper()
	ctx, prefix := bounded(t), "/"+name+"/"
	ok(root.RoleAdd(ctx, name))(t)
	ok(root.RoleGrantPermission(ctx, name, prefix, clientv3.GetPrefixRangeEnd(prefix), clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	ok(root.UserGrantRole(ctx, name, name))(t)
}

// Managers of hosted control planes give each API server a prefix, a user and a certificate of the store's CA.
func TestAManagerSharesATenantByPrefixes(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{TLS: true, NoTenant: true, Flags: securedFlags}), bounded(t)
	authority := newAuthority(t, "store")
	addOpenTenant(c, "store", clientCAFlag(c, authority), "--require-certificate")
	as := func(name string) *clientv3.Client {
		return clientWith(c, "store", certify(t, authority, named(name)), clientv3.Config{})
	}
	manager := as("root")
	enableAuthentication(t, manager, "unused")
	for _, name := range []string{"red", "blue"} {
		requireError(t, failure(manager.UserGet(ctx, name)), rpctypes.ErrUserNotFound)
		ok(manager.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true}))(t)
		grantPrefix(t, manager, name)
	}
	c.AwaitHealthy()
	red, blue := as("red"), as("blue")
	lease := ok(red.Grant(ctx, 600))(t).ID
	ok(red.Put(ctx, "/red/secret", "value", clientv3.WithLease(lease)))(t)
	c.AwaitHealthy()
	for _, err := range []error{
		failure(blue.Get(ctx, "/red/secret")), failure(blue.Get(ctx, "/", clientv3.WithPrefix())), failure(blue.Put(ctx, "/red/secret", "")),
		failure(blue.Txn(ctx).If(clientv3.Compare(clientv3.Value("/red/secret"), "=", "value")).Then(clientv3.OpPut("/blue/a", "")).Commit()),
		failure(blue.Revoke(ctx, lease)), failure(blue.KeepAliveOnce(ctx, lease)), failure(blue.TimeToLive(ctx, lease, clientv3.WithAttachedKeys())),
		failure(blue.UserGrantRole(ctx, "blue", "red")), failure(as("stranger").Grant(ctx, 600)),
		failure(ok(pb.NewMaintenanceClient(blue.ActiveConnection()).Snapshot(ctx, &pb.SnapshotRequest{}))(t).Recv()),
	} {
		requireError(t, err, rpctypes.ErrPermissionDenied)
	}
	requireMatch(t, fmt.Sprint((<-blue.Watch(ctx, "/red/", clientv3.WithPrefix())).Canceled), "true")
	locks := v3lockpb.NewLockClient(blue.ActiveConnection())
	ok(locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("/blue/lock")}))(t)
	requireMatch(t, fmt.Sprint(failure(locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("/red/lock")}))), "permission denied")
	ok(io.ReadAll(ok(manager.SnapshotWithVersion(ctx))(t).Snapshot))(t)

	c.Ctl("acl", "block", "User:blue")
	c.AwaitHealthy()
	requireError(t, failure(blue.Get(ctx, "/blue/a")), rpctypes.ErrPermissionDenied)
	ok(manager.Delete(ctx, "/red/", clientv3.WithPrefix()))(t)
	ok(manager.UserDelete(ctx, "red"))(t)
	ok(manager.RoleDelete(ctx, "red"))(t)
	requireError(t, failure(red.Put(ctx, "/red/secret", "")), rpctypes.ErrPermissionDenied)
}

func TestAWatchEndsWithItsPermission(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	anonymous := c.Client(clientv3.Config{})
	ok(anonymous.UserAdd(ctx, "app", passwordOf("app")))(t)
	grantPrefix(t, anonymous, "app")
	ok(anonymous.RoleGrantPermission(ctx, "app", "extra", "", clientv3.PermissionType(clientv3.PermRead)))(t)
	app := logIn(c, "app") // it has no token yet
	kept := app.Watch(ctx, "/app/key", clientv3.WithCreatedNotify())
	<-kept
	enableAuthentication(t, anonymous, passwordOf("root"))
	root := logIn(c, "root")
	requireEvent(t, root, kept, "/app/key", "enabled")

	lost := app.Watch(ctx, "extra", clientv3.WithCreatedNotify())
	<-lost
	ok(root.RoleRevokePermission(ctx, "app", "extra", ""))(t)
	ok(root.Put(ctx, "extra", "hidden"))(t)
	response := <-lost
	requireEqual(t, "events after the revocation", len(response.Events), 0)
	requireMatch(t, fmt.Sprint(response.Err()), "permission denied")
	requireEvent(t, root, kept, "/app/key", "revoked")

	// As in etcd, a new password from the Auth service ends the tokens, but no watch.
	token := tokenOf(t, c.Members[0], "app", passwordOf("app"))
	ok(root.UserChangePassword(ctx, "app", passwordOf("app")))(t)
	requireMatch(t, postJSON(t, c.Members[0], "lease/grant", `{"TTL":60}`, "Authorization", token), `^200 `)
	ok(root.UserChangePassword(ctx, "app", "new"))(t)
	requireMatch(t, postJSON(t, c.Members[0], "lease/grant", `{"TTL":60}`, "Authorization", token), `^401 `)
	requireEvent(t, root, kept, "/app/key", "changed")
}

func TestMigrationKeepsUsersRolesAndPasswords(t *testing.T) {
	t.Parallel()
	source, ctx := cluster.Start(t, cluster.Options{Etcd: true, Size: 1}), bounded(t)
	admin := source.Client(clientv3.Config{})
	for _, name := range []string{"shop", "billing"} {
		ok(admin.UserAdd(ctx, name, passwordOf(name)))(t)
		grantPrefix(t, admin, name)
		ok(admin.Put(ctx, "/"+name+"/key", name))(t)
	}
	ok(admin.RoleGrantPermission(ctx, "billing", "/shop/key", "", clientv3.PermissionType(clientv3.PermRead)))(t)
	ok(admin.RoleGrantPermission(ctx, "billing", "log/", "\x00", clientv3.PermissionType(clientv3.PermWrite)))(t)
	ok(admin.UserAddWithOptions(ctx, "machine", "", &clientv3.UserAddOptions{NoPassword: true}))(t)
	withoutAuthentication := saveSnapshot(t, source)
	enableAuthentication(t, admin, passwordOf("root"))
	file := source.Dir + "/users.db"
	ok(cluster.Output(etcdctl(source.Members, "--user=root:"+passwordOf("root"), "snapshot", "save", file)))(t)

	c := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true})
	c.CreateTenant("app", "User:earlier", passwordFlag(c, "earlier"))
	requireCtl(t, c, 0, `not imported: billing \(role billing\), machine \(no role\)`, "tenant", "import", "app", file, "--dry-run")
	requireCtl(t, c, 1, "--port", "tenant", "import", "app", file, "--with-users")
	changeTenant(c, "alter", "app", "--port=main")
	requireCtl(t, c, 2, "authentication on", "tenant", "import", "app", withoutAuthentication, "--with-users")
	requireCtl(t, c, 0, "4 users and 2 roles", "tenant", "import", "app", file, "--with-users")
	c.Ctl("snapshot", "make")
	c.Restart(syscall.SIGTERM)

	describe := func(c *cluster.Cluster) (text string) {
		root, anonymous := logIn(c, "root"), c.Client(clientv3.Config{})
		for _, user := range ok(root.UserList(ctx))(t).Users {
			text += fmt.Sprintln(user, ok(root.UserGet(ctx, user))(t).Roles)
		}
		for _, role := range ok(root.RoleList(ctx))(t).Roles {
			text += fmt.Sprintln(role, ok(root.RoleGet(ctx, role))(t).Perm)
		}
		for _, user := range []string{"shop", "billing", "machine", "earlier"} {
			for _, password := range []string{passwordOf(user), passwordOf(user) + "\x00", "wrong"} {
				text += fmt.Sprintln(user, failure(anonymous.Authenticate(ctx, user, password)))
			}
		}
		for _, client := range []*clientv3.Client{logIn(c, "shop"), logIn(c, "billing"), anonymous} {
			for _, key := range []string{"/shop/key", "/billing/key", "log/1"} {
				text += fmt.Sprintln(key, failure(client.Get(ctx, key)), failure(client.Put(ctx, key, "")))
			}
		}
		return text
	}
	requireEqual(t, "the users and their permissions", describe(c), describe(source))
}
