package main

import (
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// useOwnPort moves the client to a new tenant with a port of its own. On etcd it does nothing.
func (c *caller) useOwnPort(flags ...string) {
	if !c.Etcd {
		c.CreateTenant("own", "User:ANONYMOUS", flags...)
		c.client = c.clientOf(c.MembersOf("own")...)
	}
}

func (c *caller) logIn(user string) {
	c.token = ""
	c.token = ask[*pb.AuthenticateResponse](c, &pb.AuthenticateRequest{Name: user, Password: "sesame"}).Token
}

func permissionOf(key string) *authpb.Permission {
	return &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte(key), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(key))}
}

// addUsers enables authentication for root and for the user app, whose role has the prefix of the keys.
func addUsers(c *caller) {
	c.useOwnPort()
	for _, name := range []string{"root", "app"} {
		c.send(&pb.AuthUserAddRequest{Name: name, Password: "sesame"}, &pb.AuthRoleAddRequest{Name: name}, &pb.AuthUserGrantRoleRequest{User: name, Role: name})
	}
	c.send(&pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: permissionOf(prefix)}, &pb.AuthRoleAddRequest{Name: "spare"}, &pb.AuthEnableRequest{})
	c.AwaitHealthy()
}

func userStage() stage {
	var rates []rate
	add := func(name, user string, prepare func(*caller) work) {
		rates = append(rates, both(name, func(c *caller) work {
			c.logIn(user)
			c.AwaitHealthy()
			return prepare(c)
		}))
	}
	noPassword, permission := &authpb.UserAddOptions{NoPassword: true}, permissionOf("spare/")
	add("token-put", "app", sending(putOf(keyOf(0), 256)))
	add("token-get", "app", sending(&pb.RangeRequest{Key: []byte(keyOf(0))}))
	add("token-txn-128", "app", sending(txnOf(0, 128, putOp)))
	add("login", "app", sending(&pb.AuthenticateRequest{Name: "app", Password: "sesame"}))
	add("auth-status", "root", sending(&pb.AuthStatusRequest{}))
	add("user-get", "root", sending(&pb.AuthUserGetRequest{Name: "app"}))
	add("role-get", "root", sending(&pb.AuthRoleGetRequest{Role: "app"}))
	add("user-password", "root", sending(&pb.AuthUserChangePasswordRequest{Name: "app", Password: "sesame"}))
	add("user-grant-revoke", "root", sending(
		&pb.AuthUserGrantRoleRequest{User: "app", Role: "spare"}, &pb.AuthUserRevokeRoleRequest{Name: "app", Role: "spare"}))
	add("role-grant-revoke", "root", sending(&pb.AuthRoleGrantPermissionRequest{Name: "spare", Perm: permission},
		&pb.AuthRoleRevokePermissionRequest{Role: "spare", Key: permission.Key, RangeEnd: permission.RangeEnd}))
	for _, count := range []int{2, 100} {
		withUsers := func(prepare func(*caller) work) func(*caller) work {
			return func(c *caller) work {
				for i := len(ask[*pb.AuthUserListResponse](c, &pb.AuthUserListRequest{}).Users); i < count; i++ {
					c.send(&pb.AuthUserAddRequest{Name: fmt.Sprint("user-", i), Options: noPassword}, &pb.AuthRoleAddRequest{Name: fmt.Sprint("role-", i)})
				}
				return prepare(c)
			}
		}
		add(fmt.Sprint("user-role-list-", count), "root", withUsers(sending(&pb.AuthUserListRequest{}, &pb.AuthRoleListRequest{})))
		add(fmt.Sprint("user-role-add-delete-", count), "root", withUsers(sending(
			&pb.AuthUserAddRequest{Name: "new", Options: noPassword}, &pb.AuthUserDeleteRequest{Name: "new"},
			&pb.AuthRoleAddRequest{Name: "new"}, &pb.AuthRoleDeleteRequest{Role: "new"})))
	}
	add("auth-disable-enable", "root", just(func(c *caller) {
		c.AwaitHealthy()
		c.logIn("root")
		c.AwaitHealthy()
		c.startClock()
		c.send(&pb.AuthDisableRequest{})
		c.token = ""
		c.send(&pb.AuthEnableRequest{})
	}))
	return stage{set: wide, prepare: addUsers, rates: rates}
}

// connecting returns a call that creates a client of a random member, reads a key, and closes the client.
func connecting(c *caller, config *tls.Config) work {
	endpoints := c.client.Endpoints()
	return func(c *caller) {
		member := rand.IntN(len(endpoints))
		client := must(clientv3.New(clientv3.Config{Endpoints: endpoints[member : member+1], TLS: config, Logger: zap.NewNop()}))(c)
		defer client.Close()
		must(client.Get(c.ctx, "key"))(c)
	}
}

func connectionRates(name, user string) (rates []rate) {
	for _, callers := range []int{1, 16} {
		rates = append(rates, rate{fmt.Sprint(name, "-", callers), callers, false, func(c *caller) work { return connecting(c, c.TLSConfig(user)) }})
	}
	return rates
}

func ownPortStage() stage {
	return stage{set: wide, prepare: func(c *caller) { c.useOwnPort() }, rates: append(connectionRates("connect", ""),
		both("own-port-put", sending(putOf("key", 256))), both("own-port-get", sending(&pb.RangeRequest{Key: []byte("key")})))}
}

func tlsStage() stage { return stage{set: wide, tls: true, rates: connectionRates("connect-tls", "")} }

// mutualTLSStage has servers that verify the certificate of each client.
func mutualTLSStage() stage {
	return stage{set: wide, tls: true, rates: connectionRates("connect-mutual-tls", "alice"), prepare: func(c *caller) {
		if !c.Etcd {
			c.Ctl("tenant", "create", "alice", "--principal=User:alice", "--require-certificate", c.OwnPort("alice"))
			c.AwaitPort("alice")
			c.client = c.Client(clientv3.Config{Endpoints: cluster.URLs(c.MembersOf("alice")...), TLS: c.TLSConfig("alice")})
			return
		}
		c.Flags = []string{"--client-cert-auth", "--trusted-ca-file", c.Certificates("alice") + "/ca.crt"}
		for _, m := range c.Members {
			m.Kill()
			m.Launch()
		}
		for _, m := range c.Members {
			client := c.Client(clientv3.Config{Endpoints: cluster.URLs(m), TLS: c.TLSConfig("alice")})
			cluster.Eventually(c, "etcd serves", func() error { _, err := client.Get(c.ctx, "key"); return err })
		}
	}}
}

// export saves the keys in a file with the server's own command line.
func (c *caller) export(name string) string {
	file := filepath.Join(c.Dir, name)
	os.Remove(file)
	if c.Etcd {
		must(cluster.Output(cluster.Command(filepath.Join(cluster.EtcdPrograms, "etcdctl"), "--endpoints", c.Members[0].URL(), "snapshot", "save", file)))(c)
	} else {
		c.Ctl("tenant", "export", cluster.Tenant, file)
	}
	return file
}

// importing returns a call that ends when all members serve the keys. etcd restores its members and starts them.
func importing(c *caller) work {
	file := c.export("import.db")
	return func(c *caller) {
		if c.Etcd {
			c.Restore(file)
			return
		}
		c.Ctl("tenant", "import", cluster.Tenant, filepath.Join(c.Dir, "empty.db"), "--replace", "--yes")
		c.startClock()
		c.Ctl("tenant", "import", cluster.Tenant, file)
		c.AwaitHealthy()
	}
}

func fileStage(megabytes int) stage {
	suffix := fmt.Sprint("-", megabytes, "MB")
	return stage{set: wide, prepare: func(c *caller) {
		c.export("empty.db")
		c.fill(megabytes*1e6/objectSize, objectSize)
	}, rates: []rate{
		{"snapshot" + suffix, 1, megabytes == 1, just(func(c *caller) { c.open(&pb.SnapshotRequest{}).drain() })},
		{"export" + suffix, 1, false, just(func(c *caller) { c.export("export.db") })},
		{"import" + suffix, 1, false, importing},
	}}
}
