package etcd_test

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protowire"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var allKeys = clientv3.WithPrefix() // with the key ""

func passwordOf(user string) string { return "the-password-of-" + user }

func passwordFlag(c *cluster.Cluster, user string) string {
	return "--password-file=" + c.File(user+".password", passwordOf(user))
}

func logIn(c *cluster.Cluster, user string) *clientv3.Client {
	return c.Client(clientv3.Config{Endpoints: cluster.URLs(c.MembersOf(user)...), Username: user, Password: passwordOf(user)})
}

// addTenant creates a tenant for a user of the same name, and returns that user's client.
func addTenant(c *cluster.Cluster, user string) *clientv3.Client {
	c.CreateTenant(user, "User:"+user, passwordFlag(c, user))
	return logIn(c, user)
}

// addOpenTenant creates an anonymous tenant on a port of its own, and returns a client.
func addOpenTenant(c *cluster.Cluster, name string, flags ...string) *clientv3.Client {
	c.CreateTenant(name, "User:ANONYMOUS", append(flags, c.OwnPort(name))...)
	return clientOf(c, c.MembersOf(name)...)
}

// changeTenant runs `kvorumctl tenant`, and returns when all members have applied the change.
func changeTenant(c *cluster.Cluster, args ...string) {
	c.Ctl(append([]string{"tenant"}, args...)...)
	c.AwaitHealthy()
}

// contents returns a tenant's revision and its keys with their values.
func contents(t *testing.T, client *clientv3.Client, options ...clientv3.OpOption) string {
	t.Helper()
	response := ok(client.Get(bounded(t), "", append(options, allKeys)...))(t)
	text := fmt.Sprint("revision ", response.Header.Revision)
	for _, kv := range response.Kvs {
		text += fmt.Sprintf(" %s=%s", kv.Key, kv.Value)
	}
	return text
}

// openWatch creates a watch without etcd's client, which would reopen a stream that ends.
func openWatch(t *testing.T, client *clientv3.Client, request *pb.WatchCreateRequest, headers ...string) pb.Watch_WatchClient {
	t.Helper()
	stream := ok(pb.NewWatchClient(client.ActiveConnection()).Watch(metadata.AppendToOutgoingContext(bounded(t), headers...)))(t)
	cluster.Must(t, stream.Send(createRequest(request)))
	created := ok(stream.Recv())(t)
	requireEqual(t, "the watch is created", created.Created && !created.Canceled, true)
	return stream
}

func TestTenantsAreIsolated(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{NoTenant: true}), bounded(t)
	alice, bob, anonymous := addTenant(c, "alice"), addTenant(c, "bob"), addOpenTenant(c, "open")
	grant := func(client *clientv3.Client, id int64) {
		ok(clientv3.RetryLeaseClient(client).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 600}))(t)
	}
	lock := func(client *clientv3.Client) {
		ok(v3lockpb.NewLockClient(client.ActiveConnection()).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: 2}))(t)
	}
	grant(alice, 1)
	grant(alice, 2)
	ok(alice.Put(ctx, "key", "alice", clientv3.WithLease(1)))(t)
	lock(alice)
	events := openWatch(t, alice, &pb.WatchCreateRequest{RangeEnd: fromKey, StartRevision: 4})

	for _, other := range []*clientv3.Client{bob, anonymous} {
		requireEqual(t, "a new tenant", contents(t, other), "revision 1")
		requireEqual(t, "its leases", len(ok(other.Leases(ctx))(t).Leases), 0)
		requireEqual(t, "a foreign lease", ok(other.TimeToLive(ctx, 1, clientv3.WithAttachedKeys()))(t).TTL, -1)
		requireError(t, failure(other.KeepAliveOnce(ctx, 1)), rpctypes.ErrLeaseNotFound)
		requireError(t, failure(other.Revoke(ctx, 1)), rpctypes.ErrLeaseNotFound)
		requireError(t, failure(other.Put(ctx, "key", "", clientv3.WithLease(1))), rpctypes.ErrLeaseNotFound)
		requireError(t, failure(other.Get(ctx, "key", clientv3.WithRev(2))), rpctypes.ErrFutureRev)
		requireEqual(t, "a comparison", ok(other.Txn(ctx).If(clientv3.Compare(clientv3.Version("key"), ">", 0)).Commit())(t).Succeeded, false)
		grant(other, 1)
		grant(other, 2)
		lock(other)
		requireEqual(t, "the previous value", ok(other.Put(ctx, "key", "other", clientv3.WithLease(1), clientv3.WithPrevKV()))(t).PrevKv, nil)
		replay := ok(openWatch(t, other, &pb.WatchCreateRequest{Key: []byte("key"), StartRevision: 1}).Recv())(t)
		requireEqual(t, "the first event", string(replay.Events[0].Kv.Value), "other")
		snapshot := string(ok(io.ReadAll(ok(other.SnapshotWithVersion(ctx))(t).Snapshot))(t))
		requireEqual(t, "a snapshot has only own values", strings.Contains(snapshot, "other") && !strings.Contains(snapshot, "alice"), true)
		ok(other.Revoke(ctx, 1))(t)
		requireEqual(t, "deleted keys", ok(other.Delete(ctx, "", allKeys))(t).Deleted, 1)
		ok(other.Compact(ctx, 5))(t)
	}
	clusterID := func(client *clientv3.Client) uint64 { return ok(client.Get(ctx, "key"))(t).Header.ClusterId }
	requireEqual(t, "equal cluster ids", clusterID(alice) == clusterID(bob), false)

	// As in etcd, a watch without a revision starts at its member's state, which can lack this put.
	revision := ok(bob.Put(ctx, "key", "bob"))(t).Header.Revision
	ended := openWatch(t, bob, &pb.WatchCreateRequest{RangeEnd: fromKey, StartRevision: revision + 1})
	changeTenant(c, "delete", "bob", "--yes")
	requireEqual(t, "a deleted tenant's stream has ended", failure(ended.Recv()) != nil && ctx.Err() == nil, true)
	requireEqual(t, "a new tenant with the same name", contents(t, addTenant(c, "bob")), "revision 1")

	requireEqual(t, "the first tenant", contents(t, alice), "revision 3 key=alice lock/2=")
	requireEqual(t, "its past", contents(t, alice, clientv3.WithRev(2)), "revision 3 key=alice")
	ok(alice.Revoke(ctx, 1))(t)
	requireMatch(t, fmt.Sprint(ok(events.Recv())(t).Events), `^\[type:DELETE +kv:\{key:"key" +mod_revision:4\}\]$`)
}

// storedSecrets returns the secret of a user's tenant, and the key and the hash of that user's password, from the member's write-ahead log.
func storedSecrets(t *testing.T, member *cluster.Member, user string) []string {
	var logs []byte
	for _, path := range ok(filepath.Glob(filepath.Join(member.DataDir(), "*", "*.log")))(t) {
		logs = append(logs, ok(os.ReadFile(path))(t)...)
	}
	_, record, _ := bytes.Cut(logs, fmt.Appendf(nil, "\x12%c%s\x1a", len(user), user))
	secret, _ := protowire.ConsumeBytes(record)
	_, binding, _ := bytes.Cut(record, []byte("User:"+user+"\x1a"))
	password, _ := protowire.ConsumeBytes(binding)
	_, key, _ := bytes.Cut(password, []byte("\x10\x80\x20\x1a\x20")) // 4,096 iterations precede it
	requireEqual(t, "the log has them", len(secret) >= 16 && len(key) > 32+60, true)
	return []string{string(secret), string(key[:32]), string(key[len(key)-60:])}
}

// spellings returns the forms in which a text could appear: plain, in protobuf's text format, in hexadecimal, and anywhere in base64.
func spellings(text string) []string {
	escaped := ""
	for _, b := range []byte(text) {
		if special := strings.IndexByte("\n\r\t\"'\\", b); special >= 0 {
			escaped += `\` + `nrt"'\`[special:special+1]
		} else if b < ' ' || b > '~' {
			escaped += fmt.Sprintf(`\%03o`, b)
		} else {
			escaped += string(b)
		}
	}
	forms := []string{text, escaped, hex.EncodeToString([]byte(text))}
	for shift := range 3 {
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(text[shift:shift+(len(text)-shift)/3*3])))
	}
	return forms
}

func TestDiagnosticsHideValuesAndSecrets(t *testing.T) {
	t.Parallel()
	const value, native = "confidential-value", "native-entry"
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, Flags: []string{"--log-level=debug"}}), bounded(t)
	member := c.Members[0]
	stream := cluster.Spawn(t, c.Dir+"/stream.log", c.CtlCommand("watch", "--from=0", "--all", "-o", "json"))
	alice := addTenant(c, "alice")
	token := ok(alice.Authenticate(ctx, "alice", passwordOf("alice")))(t).Token
	stored := storedSecrets(t, member, "alice")
	for range 2 { // once for the snapshot and once for the log after it
		c.Ctl("snapshot", "make")
		ok(alice.Put(ctx, "key", value))(t)
		ok(alice.Txn(ctx).If(clientv3.Compare(clientv3.Value("key"), "=", value)).Then(clientv3.OpPut("key", value)).Commit())(t)
		requireError(t, failure(alice.Put(ctx, "key", value, clientv3.WithLease(5))), rpctypes.ErrLeaseNotFound)
		c.Ctl("entry", "put", native, "1")
	}
	c.Ctl("entry", "put", "last-entry", "1")
	awaitOutput(t, stream, "last-entry")
	backup := filepath.Join(c.Dir, "backup")
	c.Ctl("backup", "save", backup)

	texts := map[string]string{"a live stream": stream.Log()}
	for _, command := range []string{"watch --for=1s -o json", "history", "bundle -", "tenant list -o json", "tenant describe alice -o json"} {
		texts[command] = c.Ctl(strings.Fields(command)...)
	}
	member.Stop(syscall.SIGTERM)
	texts["the log"] = member.Log()
	for _, command := range []string{"dump-log", "dump-log --output=json", "dump-snapshot", "dump-snapshot --output=json"} {
		args := append(strings.Fields(command), "--data-dir", member.DataDir())
		texts[command] = ok(cluster.Output(cluster.Command(filepath.Join(cluster.Programs, "kvorumd"), args...)))(t)
		requireMatch(t, texts[command], `(?s)alice.*`+native+`|`+native+`.*alice`)
	}
	requireEqual(t, "the backup has the tokens' secret", bytes.Contains(ok(os.ReadFile(backup))(t), []byte(stored[0])), false)
	secrets := append(stored, value, passwordOf("alice"), token)
	for source, text := range texts {
		for _, secret := range secrets {
			for _, form := range spellings(secret) {
				if strings.Contains(text, form) {
					t.Errorf("%s shows %q as %q", source, secret, form)
				}
			}
		}
	}
}

func TestPasswordsAndTokens(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{NoTenant: true}), bounded(t)
	anonymous := c.Client(clientv3.Config{})
	requireError(t, failure(anonymous.Authenticate(ctx, "alice", "any")), rpctypes.ErrAuthNotEnabled)
	alice := addTenant(c, "alice")
	ok(alice.Put(ctx, "key", "alice"))(t)
	requireEqual(t, "the status", ok(alice.AuthStatus(ctx))(t).Enabled, true)
	requireError(t, failure(anonymous.Authenticate(ctx, "alice", "wrong")), rpctypes.ErrAuthFailed)
	requireError(t, failure(anonymous.Authenticate(ctx, "nobody", passwordOf("alice"))), rpctypes.ErrAuthFailed)
	requireError(t, failure(anonymous.Authenticate(ctx, "ANONYMOUS", "")), rpctypes.ErrAuthFailed)

	token := ok(anonymous.Authenticate(ctx, "alice", passwordOf("alice")))(t).Token
	readWith := func(m *cluster.Member, token string) (*pb.RangeResponse, error) {
		return pb.NewKVClient(dial(t, m, false).connection).Range(metadata.AppendToOutgoingContext(ctx, "token", token), &pb.RangeRequest{Key: []byte("key")})
	}
	c.Restart(syscall.SIGKILL)
	for _, m := range c.Members {
		requireEqual(t, "keys that the token shows", ok(readWith(m, token))(t).Count, 1)
	}
	for _, bad := range []string{"nonsense", token[:len(token)-4], token[1:], token + "AAAA"} {
		requireError(t, failure(readWith(c.Members[0], bad)), rpctypes.ErrInvalidAuthToken)
	}
	request := ok(http.NewRequest("POST", c.Members[1].URL()+"/v3/kv/range", strings.NewReader(`{"key":"a2V5"}`)))(t)
	request.Header.Set("Authorization", token)
	response := ok(http.DefaultClient.Do(request))(t)
	defer response.Body.Close()
	requireMatch(t, string(ok(io.ReadAll(response.Body))(t)), `"value": ?"YWxpY2U="`)

	stream := openWatch(t, logIn(c, "alice"), &pb.WatchCreateRequest{Key: []byte("key"), StartRevision: 3})
	changeTenant(c, "bind", "alice", "--principal=User:alice", "--password-file="+c.File("new", "a-new-password"))
	requireEqual(t, "the stream has ended", failure(stream.Recv()) != nil && ctx.Err() == nil, true)
	requireError(t, failure(readWith(c.Members[2], token)), rpctypes.ErrInvalidAuthToken)
	renewed := c.Client(clientv3.Config{Username: "alice", Password: "a-new-password"})
	requireEqual(t, "with the new password", contents(t, renewed), "revision 2 key=alice")
}

func TestReadOnlyBinding(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1}), bounded(t)
	changeTenant(c, "bind", cluster.Tenant, "--principal=User:reader", "--read-only", passwordFlag(c, "reader"), "--allow-anonymous")
	writer, reader := c.Client(clientv3.Config{}), logIn(c, "reader")
	lease := ok(writer.Grant(ctx, 600))(t).ID
	events := openWatch(t, reader, &pb.WatchCreateRequest{Key: []byte("key")})
	ok(writer.Put(ctx, "key", "value", clientv3.WithLease(lease)))(t)
	requireEqual(t, "events", len(ok(events.Recv())(t).Events), 1)
	ok(reader.Txn(ctx).Then(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet("key")}, nil)).Commit())(t)
	ok(reader.TimeToLive(ctx, lease))(t)

	locks := v3lockpb.NewLockClient(reader.ActiveConnection())
	for _, err := range []error{
		failure(reader.Put(ctx, "key", "changed")),
		failure(reader.Delete(ctx, "key")),
		failure(reader.Txn(ctx).Else(clientv3.OpTxn(nil, nil, []clientv3.Op{clientv3.OpDelete("key")})).Commit()),
		failure(reader.Compact(ctx, 2)),
		failure(reader.Grant(ctx, 600)),
		failure(reader.Revoke(ctx, lease)),
		failure(reader.KeepAliveOnce(ctx, lease)),
		failure(locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(lease)})),
		failure(locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: []byte("key")})),
	} {
		requireError(t, err, rpctypes.ErrPermissionDenied)
	}
	requireEqual(t, "the tenant", contents(t, reader), "revision 2 key=value")
	changeTenant(c, "unbind", cluster.Tenant, "--principal=User:ANONYMOUS")
	requireMatch(t, fmt.Sprint(failure(writer.Get(ctx, "key"))), `permission denied|user name is empty`)
}

func TestMutualTLS(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{TLS: true, NoTenant: true, Flags: []string{"--authorization=on", "--super-users=User:admin"}})
	c.CreateTenant("first", "User:alice")
	withPassword := addTenant(c, "carol")
	ctx := bounded(t)
	as := func(user string) *clientv3.Client { return c.Client(clientv3.Config{TLS: c.TLSConfig(user)}) }
	ok(as("alice").Put(ctx, "key", "alice"))(t)
	requireEqual(t, "a password without a certificate", contents(t, withPassword), "revision 1")
	both := c.Client(clientv3.Config{TLS: c.TLSConfig("alice"), Username: "carol", Password: passwordOf("carol")})
	requireEqual(t, "a token takes precedence", contents(t, both), "revision 1")
	for _, unbound := range []string{"bob", "admin"} {
		requireError(t, failure(as(unbound).Get(ctx, "key")), rpctypes.ErrPermissionDenied)
	}
	requireMatch(t, fmt.Sprint(failure(as("").Get(ctx, "key"))), `permission denied|user name is empty`)

	post := func(transport *http.Transport) (*http.Response, error) {
		return (&http.Client{Transport: transport}).Post(c.Members[0].URL()+"/v3/kv/range", "", strings.NewReader(`{"key":"a2V5"}`))
	}
	for version := 1; version <= 2; version++ {
		response := ok(post(&http.Transport{TLSClientConfig: c.TLSConfig("alice"), ForceAttemptHTTP2: version == 2}))(t)
		requireEqual(t, "the version of HTTP", response.ProtoMajor, version)
		requireMatch(t, string(ok(io.ReadAll(response.Body))(t)), `"YWxpY2U="`)
	}

	foreign := filepath.Join(c.Dir, "foreign")
	c.Ctl("tls", "dev-certificates", foreign, "--users=alice")
	pair := ok(tls.LoadX509KeyPair(foreign+"/alice/tls.crt", foreign+"/alice/tls.key"))(t)
	config := c.TLSConfig("")
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	requireEqual(t, "another CA's certificate is refused", failure(post(&http.Transport{TLSClientConfig: config})) != nil, true)
}
