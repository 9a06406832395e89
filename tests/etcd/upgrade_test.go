package etcd_test

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var oldPrograms = flag.String("old-bin", "", "the directory of the kvorumd and kvorumctl of release 0.7.0")

const upgradeLeaseSeconds = 15

// upgradeClient is etcd's client with a password. It holds a lock under a lease, and watches all keys of its tenant.
type upgradeClient struct {
	*clientv3.Client
	lock    *concurrency.Mutex
	watched atomic.Int64 // the revision up to which the watch has delivered every revision once
}

func startUpgradeClient(t *testing.T, c *cluster.Cluster, user string, members ...*cluster.Member) *upgradeClient {
	u := &upgradeClient{Client: c.Client(clientv3.Config{Endpoints: cluster.URLs(members...), Username: user, Password: passwordOf(user)})}
	session := ok(concurrency.NewSession(u.Client, concurrency.WithTTL(upgradeLeaseSeconds)))(t)
	u.lock = concurrency.NewMutex(session, fmt.Sprint("locks/", session.Lease()))
	cluster.Must(t, u.lock.Lock(bounded(t)))
	u.watched.Store(1)
	events, ended := u.Watch(t.Context(), "", allKeys, clientv3.WithRev(2)), make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		var err error
		for response := range events {
			err = response.Err()
			for _, event := range response.Events {
				if previous := u.watched.Swap(event.Kv.ModRevision); event.Kv.ModRevision != previous+1 {
					t.Errorf("a watch of %s got revision %d after %d", user, event.Kv.ModRevision, previous)
				}
			}
		}
		if t.Context().Err() == nil {
			t.Errorf("a watch of %s on %v has ended: %v", user, u.Endpoints(), err)
		}
	}()
	return u
}

// upgrade is a cluster whose members change their release under traffic. All tenants share the main port.
type upgrade struct {
	*cluster.Cluster
	t       *testing.T
	clients []*upgradeClient
	tokens  []string         // of the user "app", from each member at each step
	writes  []*atomic.Int64  // the successful writes of each writer
	outages [3]atomic.Uint64 // counts each member's stops and returns, so it is odd while the member is down
	excused atomic.Int64     // the writes that failed while their member was down
}

// startWriter keeps writing through one member, which may fail a write only if it was stopped meanwhile.
func (u *upgrade) startWriter(user string, m *cluster.Member) (stop func()) {
	client, writes, outages := startUpgradeClient(u.t, u.Cluster, user, m), new(atomic.Int64), &u.outages[m.ID-1]
	u.clients, u.writes = append(u.clients, client), append(u.writes, writes)
	return inBackground(u.t, func() {
		ctx, cancel := context.WithTimeout(u.t.Context(), cluster.Timeout)
		defer cancel()
		before := outages.Load()
		switch _, err := client.Put(ctx, fmt.Sprint("writer-", m.ID), "value"); {
		case err == nil:
			writes.Add(1)
		case before%2 == 1 || outages.Load() != before || u.t.Context().Err() != nil:
			u.excused.Add(1)
		default:
			u.t.Errorf("a write of %s has failed on the running member %d: %v", user, m.ID, err)
		}
	})
}

// check waits for traffic through all members, and then checks every watch, lock and token.
func (u *upgrade) check(step string) {
	t := u.t
	t.Log("checking", step)
	for _, writes := range u.writes {
		awaitAtLeast(t, "writes succeed", writes, writes.Load()+20)
	}
	for _, client := range u.clients {
		response := ok(client.Txn(bounded(t)).If(client.lock.IsOwner()).Commit())(t)
		requireEqual(t, "the lock is held", response.Succeeded, true)
		awaitAtLeast(t, "a watch has caught up", &client.watched, response.Header.Revision)
	}
	for _, m := range u.Members {
		if !u.TLS { // the raw calls use plaintext, and a token does not depend on the transport
			u.tokens = append(u.tokens, tokenOf(t, m, "app", passwordOf("app")))
		}
	}
	// Go's client would hide a lost token by logging in again.
	for _, m := range u.Members {
		for _, token := range u.tokens {
			requireMatch(t, postJSON(t, m, "kv/put", `{"key":"YQ=="}`, "Authorization", token), `^200 `)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}

// install restarts a member with the kvorumd in a directory, as the runbook does.
func (u *upgrade) install(m *cluster.Member, programs string) {
	u.outages[m.ID-1].Add(1)
	m.Stop(syscall.SIGTERM)
	current := cluster.Programs
	cluster.Programs = programs
	m.Launch()
	cluster.Programs = current
	u.Ctl("status", "--until-tolerates=1")
	u.AwaitHealthy()
	u.outages[m.ID-1].Add(1)
}

func (u *upgrade) lead(m *cluster.Member) {
	cluster.Eventually(u.t, "the leadership has moved", func() error {
		return failure(cluster.Output(u.CtlCommand("quorum", "transfer-leadership", fmt.Sprint("--node-id=", m.ID))))
	})
}

// roll upgrades all members, and rolls one back on the way. Both releases lead each mixture.
func (u *upgrade) roll(old, current string) {
	first, second, third := u.Members[0], u.Members[1], u.Members[2]
	u.lead(first)
	u.install(third, current)
	u.check("one new follower")
	u.lead(third)
	u.check("a new leader of old followers")
	u.install(third, old)
	u.check("the rollback of that leader")
	u.install(third, current)
	u.install(second, current)
	u.lead(second)
	u.check("a new leader of one old follower")
	u.lead(first)
	u.check("an old leader of new followers")
	u.install(first, current)
	u.check("the new release")
}

// It is not parallel, because it changes cluster.Programs.
func TestRollingUpgradeUnderTraffic(t *testing.T) {
	if *oldPrograms == "" {
		t.Skip("needs -old-bin; `tests/nightly.sh upgrade` builds that release")
	}
	t.Run("plaintext", func(t *testing.T) { upgradeUnderTraffic(t, cluster.Options{NoTenant: true}) })
	t.Run("TLS", func(t *testing.T) { upgradeUnderTraffic(t, cluster.Options{NoTenant: true, TLS: true}) })
}

func upgradeUnderTraffic(t *testing.T, options cluster.Options) {
	current := cluster.Programs
	t.Cleanup(func() { cluster.Programs = current })
	cluster.Programs = *oldPrograms
	c := cluster.Start(t, options)
	u, old := &upgrade{Cluster: c, t: t}, cluster.Programs
	var stops []func()
	for _, user := range []string{"app", "shop"} {
		addTenant(c, user)
		u.clients = append(u.clients, startUpgradeClient(t, c, user, c.Members...))
		for _, m := range c.Members {
			stops = append(stops, u.startWriter(user, m))
		}
	}
	changeTenant(c, "bind", "app", "--principal=User:reader", "--read-only", passwordFlag(c, "reader"))
	reader := logIn(c, "reader")
	cluster.Programs = current
	u.check("the old release")
	u.roll(old, current)

	app := u.clients[0]
	ok(app.Put(bounded(t), "upgraded", ""))(t)
	requireCtl(t, c, 0, `User:app .* created +upgraded`, "tenant", "history", "app", "--key=upgraded")

	// A lease that is no longer renewed ends before this one.
	later := ok(app.Grant(bounded(t), upgradeLeaseSeconds+1))(t).ID
	expiry := app.Watch(bounded(t), "later", clientv3.WithFilterPut(),
		clientv3.WithRev(ok(app.Put(bounded(t), "later", "", clientv3.WithLease(later)))(t).Header.Revision))
	requireEqual(t, "events of an expiry", len((<-expiry).Events), 1)
	u.check("the time to live of the leases")
	requireEqual(t, "a reader reads", strings.Contains(contents(t, reader), " upgraded="), true)
	requireError(t, failure(reader.Put(bounded(t), "upgraded", "")), rpctypes.ErrPermissionDenied)

	var writes int64
	for i, stop := range stops {
		stop()
		writes += u.writes[i].Load()
	}
	t.Logf("%d writes succeeded, and %d failed while their member was down", writes, u.excused.Load())
}
