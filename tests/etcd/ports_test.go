package etcd_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var securedFlags = []string{"--authorization=on", "--super-users=User:admin"}

func awaitClosed(t *testing.T, m *cluster.Member) {
	t.Helper()
	cluster.Eventually(t, m.Address+" is closed", func() error {
		connection, err := net.Dial("tcp", m.Address)
		if err != nil {
			return nil
		}
		connection.Close()
		return fmt.Errorf("it accepts connections")
	})
}

func TestFiveTenantsOutlastTheLeaderAndStayApart(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{TLS: true, NoTenant: true, Flags: securedFlags}), bounded(t)
	clients := map[string]*clientv3.Client{"vitess": addOpenTenant(c, "vitess"), "stolon": addOpenTenant(c, "stolon")}
	root := clientv3.Config{Username: "root", Password: passwordOf("root")}
	c.CreateTenant("calico", "User:root", c.OwnPort("calico"), "--root", passwordFlag(c, "root"))
	enableAuthentication(t, addOpenTenant(c, "cilium"), root.Password)
	clients["calico"], clients["cilium"] = clientWith(c, "calico", nil, root), clientWith(c, "cilium", nil, root)
	authority := newAuthority(t, "databases")
	nameless := certify(t, authority, named(""))
	c.CreateTenant("patroni", "User:patroni", c.OwnPort("patroni"), clientCAFlag(c, authority), "--require-certificate", passwordFlag(c, "patroni"))
	clients["patroni"] = clientWith(c, "patroni", nameless, clientv3.Config{Username: "patroni", Password: passwordOf("patroni")})

	events := map[string]clientv3.WatchChan{}
	for name, client := range clients {
		events[name] = client.Watch(ctx, "owner", clientv3.WithRev(1))
		requireEvent(t, client, events[name], "owner", "before")
		cluster.Eventually(t, "the members name the port of "+name, func() error {
			var listed []string
			for _, member := range ok(client.MemberList(ctx))(t).Members {
				listed = append(listed, member.ClientURLs...)
			}
			if fmt.Sprint(listed) != fmt.Sprint(cluster.URLs(c.MembersOf(name)...)) {
				return fmt.Errorf("they name %v", listed)
			}
			return nil
		})
	}
	leader := c.Leader()
	leader.Kill()
	for name, client := range clients {
		requireEvent(t, client, events[name], "owner", name)
	}
	leader.Launch()
	for name, client := range clients {
		c.AwaitPort(name)
		requireMatch(t, contents(t, client), `^revision \d+ owner=`+name+`$`)
	}

	// The two roots have the same name and password, but not the same tokens.
	token := ok(clients["calico"].Authenticate(ctx, root.Username, root.Password))(t).Token
	read := func(tenant string, certificate *tls.Certificate) error {
		kv := pb.NewKVClient(clientWith(c, tenant, certificate, clientv3.Config{}).ActiveConnection())
		return failure(kv.Range(withToken(ctx, token), &pb.RangeRequest{Key: fromKey}))
	}
	cluster.Must(t, read("calico", nil))
	requireError(t, read("cilium", nil), rpctypes.ErrInvalidAuthToken)
	requireError(t, read("patroni", nameless), rpctypes.ErrInvalidAuthToken)
	const anyKey, login = `{"key":"YQ=="}`, `{"name":"patroni","password":"the-password-of-patroni"}`
	requireMatch(t, postWith(t, c, "calico", nil, "auth/authenticate", login), "authentication failed")
	requireMatch(t, postWith(t, c, "the main port", nil, "kv/range", anyKey), "permission denied")
	for _, tenant := range []string{"calico", "cilium"} {
		requireMatch(t, postWith(t, c, tenant, certify(t, clusterAuthority(t, c), named("root")), "kv/range", anyKey), "permission denied")
		requireEqual(t, "another tenant's CA", postWith(t, c, tenant, certify(t, authority, named("root")), "kv/range", anyKey), "closed")
	}
	requireEqual(t, "no certificate", postWith(t, c, "patroni", nil, "auth/authenticate", login), "closed")
	requireMatch(t, postWith(t, c, "patroni", certify(t, clusterAuthority(t, c), named("patroni")), "auth/authenticate", login), "permission denied")
}

func TestATenantMovesBetweenPorts(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	onMain := c.Client(clientv3.Config{})
	ok(onMain.Put(ctx, "key", "first"))(t)
	stream := openWatch(t, onMain, &pb.WatchCreateRequest{Key: []byte("key")})
	requireCtl(t, c, 1, "belongs to the anonymous tenant test", "tenant", "create", "app", "--principal=User:app", passwordFlag(c, "app"))

	changeTenant(c, "alter", cluster.Tenant, c.OwnPort(cluster.Tenant))
	c.AwaitPort(cluster.Tenant)
	requireEqual(t, "the stream on the old port has ended", failure(stream.Recv()) != nil && ctx.Err() == nil, true)
	requireEqual(t, "on the new port", contents(t, clientOf(c, c.MembersOf(cluster.Tenant)...)), "revision 2 key=first")
	requireCtl(t, c, 4, "belongs to the tenant test", "tenant", "create", "app", c.OwnPort(cluster.Tenant))

	// A revoked user on the shared port cannot reach the anonymous tenant.
	changeTenant(c, "create", "app", "--principal=User:app", passwordFlag(c, "app"))
	app := logIn(c, "app")
	requireMatch(t, fmt.Sprint(failure(app.RoleAdd(ctx, "any"))), "permission denied")
	changeTenant(c, "bind", "app", "--principal=User:app", "--root")
	requireMatch(t, fmt.Sprint(failure(app.RoleAdd(ctx, "any"))), "--port")
	changeTenant(c, "unbind", "app", "--principal=User:app")
	requireError(t, failure(app.Put(ctx, "key", "revoked")), rpctypes.ErrPermissionDenied)

	changeTenant(c, "delete", cluster.Tenant, "--yes")
	awaitClosed(t, c.MembersOf(cluster.Tenant)[0])
}

func TestAMemberKeepsItsOffset(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true})
	m := c.Members[0]
	addOpenTenant(c, "first")
	addOpenTenant(c, "second")
	m.Stop(syscall.SIGTERM)
	m.PortOffset = 1 // the first tenant would get the second's port
	m.Launch()
	awaitOutput(t, m.Process, "set etcd-port-offset to 0 again")
	m.PortOffset = 0
	awaitClosed(t, c.MembersOf("second")[0])

	m.Stop(syscall.SIGTERM)
	occupant := ok(net.Listen("tcp", c.MembersOf("first")[0].Address))(t)
	m.Launch()
	awaitOutput(t, m.Process, "another process uses the port")
	c.AwaitPort("second")
	occupant.Close()
	c.AwaitPort("first")
	requireEqual(t, "lines about the occupied port", strings.Count(m.Log(), "another process uses the port"), 1)
}
