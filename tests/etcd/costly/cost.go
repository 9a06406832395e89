package costly

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

const (
	// MaxStallMillis is the CPU time for which no request may hold a loop.
	MaxStallMillis = 25
	// MaxUnchargedMiB is the memory that a controller sets aside for itself and its buffers.
	MaxUnchargedMiB = 256

	killingMiB  = 4096 // protects the machine from a controller
	syncBuckets = "kvorum_fsync_duration_seconds_bucket"
)

// Cost is the effect of a load. Its times are CPU times, because other programs can share the machine.
type Cost struct {
	EtcdLoopMillis float64 // the longest work of the etcd loop while another client waited for it
	NodeLoopMillis float64 // the longest turn, rounded down to the steps of its metric; release 0.6.0 does not report it
	MillisPerCall  float64 // of all controllers, including the work for these measurements
	UnchargedMiB   float64 // the largest growth of a controller beyond its budgets and its data
	Sent, Accepted int64
	Refusal        string `json:",omitempty"`
	Harm           string `json:",omitempty"` // an exit, an election, or an error of the quiet tenant
}

// shares returns each kind of cost as a share of its limit. A second for one call counts as much as a limit.
func (c Cost) shares() []float64 {
	harm := 0.0
	if c.Harm != "" {
		harm = 1000
	}
	return []float64{c.EtcdLoopMillis / MaxStallMillis, c.NodeLoopMillis / MaxStallMillis, c.MillisPerCall / 1000, c.UnchargedMiB / MaxUnchargedMiB, harm}
}

func (c Cost) score() (sum float64) {
	for _, share := range c.shares() {
		sum += share
	}
	return sum
}

func (c Cost) String() string {
	return fmt.Sprintf("etcd loop %.0f ms, node loop %.0f ms, %.1f ms/call, %.0f MiB, %d of %d accepted %.60q %s",
		c.EtcdLoopMillis, c.NodeLoopMillis, c.MillisPerCall, c.UnchargedMiB, c.Accepted, c.Sent, c.Refusal, c.Harm)
}

// probeEtcdLoop asks for /version until ctx ends, and returns the most CPU time that the loop used while a
// request waited. It reads the clock before it looks for the answer, so its own delays can only lower the result.
// The connection carries `requests`, which can add TLS.
func probeEtcdLoop(ctx context.Context, connection *net.TCPConn, requests net.Conn, clock func() time.Duration) (longest time.Duration) {
	socket, _ := connection.SyscallConn()
	answers := bufio.NewReader(requests)
	defer context.AfterFunc(ctx, func() { connection.SetDeadline(time.Now()) })()
	for ctx.Err() == nil {
		if _, err := requests.Write([]byte("GET /version HTTP/1.1\r\nHost: probe\r\n\r\n")); err != nil {
			break
		}
		for start := clock(); ; {
			time.Sleep(2 * time.Millisecond)
			used, err := clock()-start, error(nil)
			socket.Control(func(fd uintptr) { _, _, err = syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK) })
			if err != syscall.EAGAIN {
				break
			}
			longest = max(longest, used)
		}
		if _, err := answers.ReadBytes('}'); err != nil {
			break
		}
	}
	return longest
}

// chargedMiB returns the memory that a controller accounts for. A quarter is added for the allocator's size classes.
func chargedMiB(metrics cluster.Metrics) float64 {
	return (metrics.Sum("kvorum_limit_used", `unit="bytes"`) + metrics.Sum("kvorum_tenant_bytes") + metrics.Sum("kvorum_tenant_history_bytes")) * 1.25 / (1 << 20)
}

// watchMemory returns how far a member has grown beyond its charges, until ctx ends.
func watchMemory(ctx context.Context, m *cluster.Member, before cluster.Metrics) float64 {
	start := m.MemoryMiB("RssAnon")
	grown, charged := 0.0, 0.0
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		resident := m.MemoryMiB("RssAnon")
		if resident > killingMiB {
			m.End(syscall.SIGKILL)
		}
		// A scrape is costly too, so it waits for some growth.
		if resident-start > grown+8 {
			grown = resident - start
			metrics, _ := m.Metrics()
			charged = max(charged, chargedMiB(metrics)-chargedMiB(before))
		}
	}
	metrics, _ := m.Metrics()
	return max(0, grown-max(charged, chargedMiB(metrics)-chargedMiB(before)))
}

func longestTurnMillis(before, after cluster.Metrics) (longest float64) {
	for series, count := range after {
		if step, found := strings.CutPrefix(series, `kvorum_loop_long_turns_total{milliseconds="`); found && count > before[series] {
			millis, _ := strconv.ParseFloat(strings.TrimSuffix(step, `"}`), 64)
			longest = max(longest, millis)
		}
	}
	return longest
}

// arena is a cluster with a costly tenant and a quiet one.
type arena struct {
	*cluster.Cluster
	t      cluster.TB
	ctx    context.Context
	tenant *Tenant
	quiet  *Quiet
	epoch  float64
}

func (a *arena) cpu() (sum time.Duration) {
	for _, m := range a.Members {
		sum += m.CPU()
	}
	return sum
}

// settle waits up to 3 s for the work that calls leave behind, such as sending events.
func (a *arena) settle() {
	const interval = 100 * time.Millisecond
	for range 30 {
		before := a.cpu()
		if time.Sleep(interval); a.cpu()-before < interval*3/10 {
			return
		}
	}
}

// scrape returns each member's metrics, or describes an exit or an election.
func (a *arena) scrape() (all []cluster.Metrics, harm string) {
	for _, m := range a.Members {
		metrics, err := m.Metrics()
		for deadline := time.Now().Add(cluster.Timeout); err != nil; metrics, err = m.Metrics() {
			if !m.Running() || time.Now().After(deadline) {
				return nil, "a controller has ended or hangs: " + m.Tail()
			}
			time.Sleep(20 * time.Millisecond)
		}
		if metrics.Sum("kvorum_raft_epoch") > a.epoch {
			return nil, "an election: " + m.Tail()
		}
		all = append(all, metrics)
	}
	return all, ""
}

// measure makes the calls, and then waits for `linger` and until the cluster is idle.
func (a *arena) measure(all []*calls, linger time.Duration) (cost Cost) {
	before, harm := a.scrape()
	if harm != "" {
		return Cost{Harm: "while the state was built, " + harm}
	}
	// Connections from one address share their turns until they have named a tenant.
	otherHost := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	probe, err := otherHost.Dial("tcp", a.tenant.address)
	cluster.Must(a.t, err)
	defer probe.Close()
	requests := probe
	if config := a.TLSConfig(""); config != nil {
		config.ServerName, _, _ = net.SplitHostPort(a.tenant.address)
		secured := tls.Client(probe, config)
		cluster.Must(a.t, secured.HandshakeContext(a.ctx))
		requests = secured
	}
	clock := a.tenant.member.ThreadClock("kv-etcd")
	if clock == nil || clock() == 0 {
		a.t.Fatalf("/proc does not show the CPU time of the thread kv-etcd")
	}

	ctx, stop := context.WithCancel(a.ctx)
	var observers sync.WaitGroup
	if a.Loops == 1 { // with several, the thread of the probe's connection is unknown
		observers.Go(func() {
			cost.EtcdLoopMillis = float64(probeEtcdLoop(ctx, probe.(*net.TCPConn), requests, clock).Milliseconds())
		})
	}
	observers.Go(func() {
		for ; ctx.Err() == nil && cost.Harm == ""; time.Sleep(50 * time.Millisecond) {
			if err := a.quiet.Put(a.ctx); err != nil {
				cost.Harm = "an error of the quiet tenant: " + err.Error()
			}
		}
	})
	uncharged := make([]float64, len(a.Members))
	for i, m := range a.Members {
		observers.Go(func() { uncharged[i] = watchMemory(ctx, m, before[i]) })
	}
	var count tally
	start := a.cpu()
	a.tenant.send(a.ctx, all, &count)
	a.settle()
	used := a.cpu() - start
	time.Sleep(linger)
	stop()
	observers.Wait()

	cost.Sent, cost.Accepted = count.sent.Load(), count.accepted.Load()
	cost.MillisPerCall = float64(max(0, used.Microseconds()/max(cost.Sent, 1))) / 1000
	if refusal := count.refusal.Load(); refusal != nil {
		cost.Refusal = *refusal
	}
	after, harm := a.scrape()
	if harm != "" {
		cost.Harm = harm
	}
	for i := range after {
		// A stalled disk also ends a short lease, because a follower confirms no renewal while it syncs.
		if slow := after[i].Sum(syncBuckets, `le="+Inf"`) - after[i].Sum(syncBuckets, `le="1"`); slow > 0 && cost.Harm != "" {
			cost.Harm += fmt.Sprintf("; %.0f syncs of member %d took over a second", slow, i+1)
		}
		cost.NodeLoopMillis = max(cost.NodeLoopMillis, longestTurnMillis(before[i], after[i]))
		cost.UnchargedMiB = max(cost.UnchargedMiB, float64(int(uncharged[i])))
	}
	return cost
}
