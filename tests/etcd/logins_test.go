package etcd_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

func tokenOf(t *testing.T, m *cluster.Member, user, password string) string {
	t.Helper()
	request := &pb.AuthenticateRequest{Name: user, Password: password}
	return ok(pb.NewAuthClient(dial(t, m, false).connection).Authenticate(bounded(t), request))(t).Token
}

// postJSON returns the status and the body of a JSON call. The headers alternate between names and values.
func postJSON(t *testing.T, m *cluster.Member, path, body string, headers ...string) string {
	t.Helper()
	request := ok(http.NewRequestWithContext(bounded(t), "POST", m.URL()+"/v3/"+path, strings.NewReader(body)))(t)
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response := ok(http.DefaultClient.Do(request))(t)
	defer response.Body.Close()
	return fmt.Sprint(response.StatusCode, " ", string(ok(io.ReadAll(response.Body))(t)))
}

// requireEvent writes a key until that succeeds, and waits for its event.
func requireEvent(t *testing.T, writer *clientv3.Client, events clientv3.WatchChan, key, value string) {
	t.Helper()
	cluster.Eventually(t, "a write succeeds", func() error { return failure(writer.Put(bounded(t), key, value)) })
	for response := range events {
		cluster.Must(t, response.Err())
		if count := len(response.Events); count > 0 && string(response.Events[count-1].Kv.Value) == value {
			return
		}
	}
	t.Fatalf("the watch has ended before the event %q", value)
}

func TestALoginOutlastsProvisioningAndRestarts(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{NoTenant: true}), bounded(t)
	client := addTenant(c, "app")
	token := tokenOf(t, c.Members[0], "app", passwordOf("app"))
	requireMatch(t, token, `\.[89]\d{18}\.`) // members of 0.7 read this as an expiry, billions of years away
	session := ok(concurrency.NewSession(client, concurrency.WithTTL(120)))(t)
	lock := concurrency.NewMutex(session, "lock")
	cluster.Must(t, lock.Lock(ctx))
	events := client.Watch(ctx, "key", clientv3.WithRev(1))
	plain := openWatch(t, client, &pb.WatchCreateRequest{Key: []byte("key"), StartRevision: 1})

	history := c.Ctl("history", "--kind=tenant")
	changeTenant(c, "bind", "app", "--principal=User:app", passwordFlag(c, "app"))
	requireEqual(t, "the history after the same password", c.Ctl("history", "--kind=tenant"), history)
	requireEvent(t, client, events, "key", "provisioned")
	requireEqual(t, "events of a stream that is never reopened", len(ok(plain.Recv())(t).Events), 1)

	for _, m := range c.Members {
		m.Stop(syscall.SIGTERM)
		m.Launch()
		c.AwaitHealthy()
	}
	requireEvent(t, client, events, "key", "rolled")
	c.Restart(syscall.SIGKILL)
	requireEvent(t, client, events, "key", "restarted")
	requireEqual(t, "the lock is held", ok(client.Txn(ctx).If(lock.IsOwner()).Commit())(t).Succeeded, true)
	requireMatch(t, postJSON(t, c.Members[1], "kv/put", `{"key":"YQ=="}`, "Authorization", token), `^200 `)

	// A token does not come back with its password.
	changeTenant(c, "bind", "app", "--principal=User:app", "--password-file="+c.File("other", "other"))
	changeTenant(c, "bind", "app", "--principal=User:app", passwordFlag(c, "app"))
	requireMatch(t, postJSON(t, c.Members[1], "kv/put", `{"key":"YQ=="}`, "Authorization", token), `^401 .*"error":"etcdserver: invalid auth token"`)
}

func TestCallsWithoutAQuorum(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{}), bounded(t)
	addTenant(c, "app")
	survivor := c.Members[0]
	for _, m := range c.Others(survivor) {
		m.Kill()
	}
	login := make(chan error, 1)
	auth := pb.NewAuthClient(dial(t, c.MembersOf("app")[0], false).connection)
	go func() {
		login <- failure(auth.Authenticate(ctx, &pb.AuthenticateRequest{Name: "app", Password: passwordOf("app")}))
	}()

	members := pb.NewClusterClient(dial(t, survivor, false).connection)
	requireEqual(t, "members", len(ok(members.MemberList(ctx, &pb.MemberListRequest{}))(t).Members), 3)
	requireError(t, failure(members.MemberList(ctx, &pb.MemberListRequest{Linearizable: true})), rpctypes.ErrTimeout)
	_, err := cluster.Output(etcdctl(c.Members[:1], "snapshot", "save", filepath.Join(c.Dir, "snapshot.db")))
	requireMatch(t, fmt.Sprint(err), "backup save --stale")
	// The login has now waited for twice the timeout of other calls.
	c.Members[1].Launch()
	cluster.Must(t, <-login)
}

func TestManyLoginsWaitForTheirTurn(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true}), bounded(t)
	addTenant(c, "noisy")
	addTenant(c, "quiet")
	auth := pb.NewAuthClient(dial(t, c.Members[0], false).connection)
	const count = 1500
	results := make(chan error, count)
	var logins sync.WaitGroup
	for i := range count {
		password := []string{passwordOf("noisy"), "wrong"}[i%2]
		logins.Go(func() {
			results <- failure(auth.Authenticate(ctx, &pb.AuthenticateRequest{Name: "noisy", Password: password}))
		})
	}
	outcomes := map[error]int{rpctypes.Error(<-results): 1}
	ok(auth.Authenticate(ctx, &pb.AuthenticateRequest{Name: "quiet", Password: passwordOf("quiet")}))(t)
	requireEqual(t, "another tenant's login overtakes the queue", len(results) < count*3/4, true)
	logins.Wait()
	for close(results); len(results) > 0; {
		outcomes[rpctypes.Error(<-results)]++
	}
	requireEqual(t, "logins that succeeded", outcomes[nil], count/2)
	requireEqual(t, "logins with a wrong password", outcomes[rpctypes.ErrAuthFailed], count/2)
}

func TestCallersWithoutAValidLogin(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true}), bounded(t)
	m := c.Members[0]
	ok(addTenant(c, "app").Put(ctx, "key", strings.Repeat("x", 5000)))(t)
	requireMatch(t, postJSON(t, m, "cluster/member/list", ""), `^200 .*"clientURLs":\["`+m.URL())
	requireMatch(t, postJSON(t, m, "auth/status", ""), `^200 .*"enabled":true`)
	status := ok(c.Client(clientv3.Config{}).Status(ctx, m.URL()))(t)
	requireEqual(t, "what the status shows", fmt.Sprint(status.Header.Revision, status.DbSize, status.Leader != 0), "0 1 true")
	requireMatch(t, postJSON(t, m, "kv/range", `{"key":"YQ=="}`), `^400 .*"error":"etcdserver: user name is empty"`)

	stream := ok(pb.NewWatchClient(dial(t, m, false).connection).Watch(withToken(ctx, "ended.1.token")))(t)
	for range 2 {
		cluster.Must(t, stream.Send(createRequest(&pb.WatchCreateRequest{Key: []byte("key")})))
		response := ok(stream.Recv())(t)
		requireEqual(t, "the creation is cancelled", response.Created && response.Canceled && response.WatchId == -1, true)
		requireEqual(t, "the reason", response.CancelReason, rpctypes.ErrGRPCInvalidAuthToken.Error())
	}

	changeTenant(c, "bind", "app", "--principal=User:reader", "--read-only", passwordFlag(c, "reader"))
	requireError(t, failure(logIn(c, "reader").Put(ctx, "key", "")), rpctypes.ErrPermissionDenied)
	for _, user := range []string{"app", "app", "stranger"} {
		requireMatch(t, postJSON(t, m, "auth/authenticate", `{"name":"`+user+`","password":"wrong"}`), `^400 `)
	}
	awaitOutput(t, m.Process, `principal="User:reader" method=etcd/Put operation=USE resource="tenant:app" address="127.0.0.1"`)
	awaitOutput(t, m.Process, `method=etcd/Authenticate operation=LOGIN resource="User:stranger"`)
	requireEqual(t, "lines for two failed logins", strings.Count(m.Log(), `principal="User:app" method=etcd/Authenticate`), 1)
}

func TestProbesAndForeignHeaders(t *testing.T) {
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Etcd: *onEtcd, Size: 1}).Members[0]
	for _, probe := range []string{"OPTIONS / HTTP/1.0\r\n\r\n", "OPTIONS /health HTTP/1.0\r\n\r\n", "GET /health HTTP/1.0\n\n"} {
		connection := ok(net.Dial("tcp", m.Address))(t)
		defer connection.Close()
		cluster.Must(t, connection.SetDeadline(time.Now().Add(cluster.Timeout)))
		ok(io.WriteString(connection, probe))(t)
		requireMatch(t, string(ok(io.ReadAll(connection))(t)), `^HTTP/1\.. 200 `)
	}
	requireMatch(t, postJSON(t, m, "kv/put", `{"key":"YQ=="}`, "Authorization", "Basic cHJveHk6c2VjcmV0"), `^200 `)
	requireMatch(t, postJSON(t, m, "watch", `{"create_request":{"key":"YQ=="}}`, "Grpc-Timeout", "300m"),
		`(?s)^200 .*"created":true.*"code":4,"message":"context deadline exceeded"`)
	requireMatch(t, postJSON(t, m, "kv/range", `{"key":"YQ=="}`, "Grpc-Timeout", "5"), `^400 .*invalid grpc-timeout: 5`)
	for number, want := range map[string]string{
		`7.5878e+18`: "7587800000000000000", `"1e3"`: "1000", `9007199254740993.0`: "9007199254740993", `"-100e-1"`: "-10",
	} {
		requireMatch(t, postJSON(t, m, "lease/timetolive", `{"ID":`+number+`}`), `"ID":"`+want+`"`)
	}
	for _, number := range []string{`1.5`, `9.3e18`, `1e999`, `"1e-1"`, `"1e"`, `""`} {
		requireMatch(t, postJSON(t, m, "lease/timetolive", `{"ID":`+number+`}`), `^400 `)
	}
}

// etcd did the same up to 3.6, and Vitess finds its locks this way.
func TestKeysOnlyKeepsTheLease(t *testing.T) {
	t.Parallel()
	client, ctx := cluster.Start(t, cluster.Options{Size: 1}).Client(clientv3.Config{}), bounded(t)
	lease := ok(client.Grant(ctx, 600))(t).ID
	ok(client.Put(ctx, "key", "value", clientv3.WithLease(lease)))(t)
	listed := ok(client.Get(ctx, "", allKeys, clientv3.WithKeysOnly()))(t).Kvs[0]
	requireEqual(t, "the lease and the value", fmt.Sprint(listed.Lease, listed.Value), fmt.Sprint(lease, []byte{}))
}
