package etcd_test

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var allFaults = flag.Bool("all-faults", false, "move in under every fault, and from every version of etcd")

func needAllFaults(t *testing.T) {
	if !*allFaults {
		t.Skip("needs -all-faults")
	}
}

// move is an etcd, and the cluster whose tenant replaces it. etcd listens on ports from the range of
// the tenants, so the tenant takes over its addresses without a proxy.
type move struct {
	t            *testing.T
	kvorum, etcd *cluster.Cluster
	tenant       string
	stopURL      string // a request to stopURL/N kills etcd's member N
}

func startMove(t *testing.T, kvorum *cluster.Cluster, tenant string, options cluster.Options) *move {
	m := &move{t: t, kvorum: kvorum, tenant: tenant}
	kvorum.OwnPort(tenant)
	m.portOfEtcd()
	for _, member := range kvorum.MembersOf("etcd of " + tenant) {
		options.Addresses = append(options.Addresses, member.Address)
	}
	options.Etcd, options.Size, options.TLS = true, kvorum.Size, kvorum.TLS
	m.etcd = cluster.Start(t, options)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		for _, member := range m.etcd.Members {
			if request.URL.Path == fmt.Sprint("/", member.ID) {
				member.Kill()
			}
		}
	}))
	t.Cleanup(server.Close)
	m.stopURL = server.URL
	return m
}

// startPlainMove also creates the anonymous tenant "app".
func startPlainMove(t *testing.T, size int, options cluster.Options) *move {
	m := startMove(t, cluster.Start(t, cluster.Options{Size: size, NoTenant: true}), "app", options)
	m.kvorum.CreateTenant("app", "User:ANONYMOUS", m.kvorum.OwnPort("app"), "--advertise="+m.urls())
	return m
}

func (m *move) portOfEtcd() string { return m.kvorum.OwnPort("etcd of " + m.tenant) }
func (m *move) urls() string       { return strings.Join(cluster.URLs(m.etcd.Members...), ",") }

// killCommand returns a shell command that kills the members with these ids, such as "1" or "[1-3]".
func (m *move) killCommand(ids string) string {
	return fmt.Sprintf("curl --silent --noproxy '*' '%s/%s'", m.stopURL, ids)
}

func (m *move) addressCommand() string {
	return fmt.Sprintf("%s/kvorumctl tenant alter %s %s >/dev/null", cluster.Programs, m.tenant, m.portOfEtcd())
}

func (m *move) stopCommand() string { return m.killCommand("[1-3]") + " && " + m.addressCommand() }

func (m *move) arguments(stop string, flags ...string) []string {
	return append([]string{"tenant", "move-in", m.tenant, "--from", m.urls(), "--stop-with", stop, "--yes"}, flags...)
}

func (m *move) command(flags ...string) *exec.Cmd {
	return m.kvorum.CtlCommand(m.arguments(m.stopCommand(), flags...)...)
}

// finishByHand takes the way out that starts with "To finish".
func (m *move) finishByHand() {
	for _, member := range m.etcd.Members {
		member.Kill()
	}
	m.kvorum.Ctl("tenant", "alter", m.tenant, m.portOfEtcd())
	m.kvorum.Ctl("tenant", "thaw", m.tenant, "--yes")
}

// releaseAddresses returns when the tenant has left etcd's ports.
func (m *move) releaseAddresses() {
	m.kvorum.Ctl("tenant", "alter", m.tenant, m.kvorum.OwnPort(m.tenant))
	m.kvorum.AwaitPort(m.tenant)
}

// goBackByHand takes the way out that starts with "To go back".
func (m *move) goBackByHand() {
	m.releaseAddresses()
	for _, member := range m.etcd.Members {
		if !member.Running() {
			member.Launch()
		}
	}
	m.disarm()
	m.etcd.AwaitHealthy()
}

func (m *move) disarm() {
	cluster.Eventually(m.t, "the alarm is lifted", func() error {
		return failure(cluster.Output(etcdctl(m.etcd.Members, "alarm", "disarm")))
	})
}

// requireFrozen checks that the tenant takes no write, at its own address or at etcd's.
func (m *move) requireFrozen() {
	m.t.Helper()
	requireCtl(m.t, m.kvorum, 0, `state: +\S*frozen`, "tenant", "describe", m.tenant)
	for _, member := range m.kvorum.MembersOf(m.tenant) {
		_, err := callHTTP(m.t, "POST", member.URL()+"/v3/kv/put", `{"key": "YQ=="}`)
		requireEqual(m.t, "the frozen tenant refuses a write", err != nil, true)
	}
}

type acknowledgement struct {
	key   string
	store uint64 // the cluster id
	end   time.Time
}

// ledger writes new keys without a pause, and records those that are acknowledged.
type ledger struct {
	t       *testing.T
	client  *clientv3.Client
	count   atomic.Int64
	stop    func()
	written []acknowledgement // read it only after stop
}

func startLedger(t *testing.T, client *clientv3.Client, prefix string) *ledger {
	l := &ledger{t: t, client: client}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			attempt, done := context.WithTimeout(ctx, time.Second)
			key := fmt.Sprint(prefix, "ledger/", i)
			if response, err := client.Put(attempt, key, ""); err == nil {
				l.written = append(l.written, acknowledgement{key, response.Header.ClusterId, time.Now()})
				l.count.Add(1)
			}
			done()
			time.Sleep(10 * time.Millisecond) // sets the rate
		}
	})
	l.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(l.stop)
	l.awaitProgress()
	return l
}

func (l *ledger) awaitProgress() {
	l.t.Helper()
	awaitAtLeast(l.t, "writes succeed", &l.count, l.count.Load()+5)
}

// verify checks that the store changed this often, and that the last one has every acknowledged
// write. It returns the longest time without one.
func (l *ledger) verify(moves int) (pause time.Duration) {
	l.t.Helper()
	l.awaitProgress()
	l.stop()
	prefix, _, _ := strings.Cut(l.written[0].key, "ledger/")
	stored := map[string]bool{}
	cluster.Eventually(l.t, "the ledger is read", func() error {
		response, err := l.client.Get(bounded(l.t), prefix+"ledger/", clientv3.WithPrefix())
		for i := 0; err == nil && i < len(response.Kvs); i++ {
			stored[string(response.Kvs[i].Key)] = true
		}
		return err
	})
	changes := 0
	for i, write := range l.written {
		requireEqual(l.t, "the acknowledged "+write.key+" is stored", stored[write.key], true)
		before := l.written[max(i-1, 0)]
		pause = max(pause, write.end.Sub(before.end))
		if write.store != before.store {
			changes++
		}
	}
	requireEqual(l.t, "changes of the store that takes writes", changes, moves)
	return pause
}

// holdLease keeps a key with a lease alive. The result checks that its holder has never lost it.
func holdLease(t *testing.T, client *clientv3.Client, key string, seconds int64) (requireHeld func()) {
	lease := ok(client.Grant(bounded(t), seconds))(t).ID
	ok(client.Put(bounded(t), key, "", clientv3.WithLease(lease)))(t)
	renewals := ok(client.KeepAlive(t.Context(), lease))(t)
	var isLost atomic.Bool
	go func() {
		for range renewals {
		}
		isLost.Store(true)
	}()
	return func() {
		t.Helper()
		cluster.Eventually(t, "the lease is renewed", func() error { return failure(client.KeepAliveOnce(bounded(t), lease)) })
		requireEqual(t, "the holder has lost its lease", isLost.Load(), false)
		requireEqual(t, "the key's lease", ok(client.Get(bounded(t), key))(t).Kvs[0].Lease, int64(lease))
	}
}

func suspend(t *testing.T, members ...*cluster.Member) (resume func()) {
	for _, member := range members {
		cluster.Must(t, member.Signal(syscall.SIGSTOP))
	}
	return func() {
		for _, member := range members {
			member.Signal(syscall.SIGCONT)
		}
	}
}
