package etcd_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// dataStore makes the calls of Kamaji, which gives each API server a prefix, a user, a role and a certificate.
type dataStore struct {
	*deployment
	tenant    string
	authority *tls.Certificate
	root      *clientv3.Client
}

func newDataStore(d *deployment, tenant string) *dataStore {
	s := &dataStore{deployment: d, tenant: tenant, authority: newAuthority(d.t, tenant)}
	d.CreateTenant(tenant, "User:root", d.OwnPort(tenant), "--root", clientCAFlag(d.Cluster, s.authority), "--require-certificate")
	s.root = s.as("root")
	requireEqual(d.t, "authentication is on", ok(s.root.AuthStatus(bounded(d.t)))(d.t).Enabled, true)
	return s
}

func (s *dataStore) as(user string) *clientv3.Client {
	return clientWith(s.Cluster, s.tenant, certify(s.t, s.authority, named(user)), clientv3.Config{})
}

func (s *dataStore) provision(name string) *kubernetes {
	t, ctx := s.t, bounded(s.t)
	requireError(t, failure(s.root.UserGet(ctx, name)), rpctypes.ErrUserNotFound)
	ok(s.root.UserAddWithOptions(ctx, name, "unused", &clientv3.UserAddOptions{NoPassword: true}))(t)
	requireError(t, failure(s.root.RoleGet(ctx, name)), rpctypes.ErrRoleNotFound)
	grantPrefix(t, s.root, name)
	ok(s.root.RoleGet(ctx, name))(t)
	requireEqual(t, "the user's roles", fmt.Sprint(ok(s.root.UserGet(ctx, name))(t).Roles), "["+name+"]")

	certificate, dir := certify(t, s.authority, named(name)), t.TempDir()
	key := ok(x509.MarshalPKCS8PrivateKey(certificate.PrivateKey))(t)
	cluster.Must(t, os.WriteFile(dir+"/tls.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}), 0o600))
	cluster.Must(t, os.WriteFile(dir+"/tls.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	return s.startAPIServer(s.MembersOf(s.tenant), dir, "--etcd-prefix=/"+name, "--etcd-compaction-interval=0")
}

func (s *dataStore) migrate(name string, target *dataStore) {
	ctx := bounded(s.t)
	for _, kv := range ok(s.root.Get(ctx, "/"+name+"/", clientv3.WithPrefix()))(s.t).Kvs {
		ok(target.root.Put(ctx, string(kv.Key), string(kv.Value)))(s.t)
	}
}

func (s *dataStore) remove(name string) {
	ctx := bounded(s.t)
	ok(s.root.RoleDelete(ctx, name))(s.t)
	ok(s.root.Delete(ctx, "/"+name+"/", clientv3.WithPrefix()))(s.t)
	ok(s.root.UserDelete(ctx, name))(s.t)
}

func TestProgramKamaji(t *testing.T) {
	if *onEtcd {
		t.Skip("needs tenants")
	}
	const secret = `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": %q}}`
	d := deploy(t, cluster.Options{TLS: true, NoTenant: true, Flags: securedFlags})
	store, next := newDataStore(d, "store"), newDataStore(d, "next")
	servers := map[string]*kubernetes{"red": store.provision("red"), "blue": store.provision("blue")}
	addSecrets := func(round int) {
		for name, k := range servers {
			own := fmt.Sprint(name, "-", round)
			k.apply("/api/v1/namespaces/default/secrets/"+own, fmt.Sprintf(secret, own))
			k.expectCount("/api/v1/secrets?limit=0", round)
		}
	}
	d.survive(addSecrets)
	for name, other := range map[string]string{"red": "blue", "blue": "red"} {
		client, ctx := store.as(name), bounded(t)
		requireEqual(t, "its own secrets", ok(client.Get(ctx, "/"+name+"/secrets/", clientv3.WithPrefix()))(t).Count, 3)
		requireError(t, failure(client.Get(ctx, "/"+other+"/secrets/", clientv3.WithPrefix())), rpctypes.ErrPermissionDenied)
		watched := <-client.Watch(ctx, "/"+other+"/", clientv3.WithPrefix())
		requireMatch(t, fmt.Sprint(watched.Err()), "permission denied")
	}

	store.migrate("red", next)
	servers["red"].server.End(syscall.SIGKILL)
	d.programs = slices.DeleteFunc(d.programs, func(p *cluster.Process) bool { return p == servers["red"].server })
	servers["red"] = next.provision("red")
	store.remove("red")
	addSecrets(4)
	requireEqual(t, "keys that remain", ok(store.root.Get(bounded(t), "/red/", clientv3.WithPrefix()))(t).Count, 0)
	requireError(t, failure(store.as("red").Get(bounded(t), "/red/health")), rpctypes.ErrPermissionDenied)
}
