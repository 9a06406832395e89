package etcd_test

import (
	"fmt"
	"io"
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
