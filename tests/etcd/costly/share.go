package costly

import (
	"context"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// countedWork returns the work that all members have counted. The leader's part reaches the metric within 2 s.
func (a *arena) countedWork() (sum float64) {
	a.settle()
	time.Sleep(2500 * time.Millisecond)
	for _, m := range a.Members {
		sum += m.AwaitMetrics().Sum("kvorum_tenant_work_total")
	}
	return sum
}

// workPerSecond runs `load` for 3 s, and returns the counted work for each second of the members' CPU time.
func (a *arena) workPerSecond(load func(context.Context)) float64 {
	work, cpu := a.countedWork(), a.cpu()
	ctx, cancel := context.WithTimeout(a.ctx, 3*time.Second)
	defer cancel()
	load(ctx)
	return (a.countedWork() - work) / (a.cpu() - cpu).Seconds()
}

// getAndPut is the ordinary load: 16 callers read and write small keys.
func getAndPut(ctx context.Context, client *clientv3.Client) {
	var callers sync.WaitGroup
	for caller := range 16 {
		callers.Go(func() {
			for key := userName(caller); ctx.Err() == nil; client.Get(ctx, key) {
				client.Put(ctx, key, "value")
			}
		})
	}
	callers.Wait()
}

// ShareOfWork returns the share that `tenant top` gives a load if an ordinary tenant takes as much CPU time.
// A perfect estimate would give 0.5.
func (s *Search) ShareOfWork(load Load) (share float64) {
	s.Scope(func(t cluster.TB) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		a := &arena{Cluster: cluster.Start(t, cluster.Options{Flags: s.Flags, Loops: s.Loops}), t: t, ctx: ctx}
		client := a.Client(QuietLogin(a.Cluster))
		ordinary := a.workPerSecond(func(ctx context.Context) { getAndPut(ctx, client) })
		tenant := NewTenant(ctx, a.Cluster, load, s.Scale)
		own := a.workPerSecond(func(ctx context.Context) { tenant.Repeat(ctx) })
		share = own / (own + ordinary)
		t.Logf("%s: %.0f%% of the work; a unit takes %.2f µs, and %.2f µs for ordinary calls", load.Methods(), 100*share, 1e6/own, 1e6/ordinary)
	})
	return share
}
