//go:build robustness

// The tag keeps these imports, which include all of etcd's server, out of the other tests and of the linters.

package etcd_test

import (
	"context"
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var faultCount = flag.Int("faults", 6, "the number of faults in each case of the robustness test")

// injectFaults alternates between kills and cut-offs. Two of three hit the leader.
func injectFaults(c *cluster.Cluster) {
	for i := range *faultCount {
		time.Sleep(time.Second) // of traffic without a fault
		victim := c.Leader()
		if i%3 == 2 {
			victim = c.Others(victim)[rand.IntN(2)]
		}
		length := 500*time.Millisecond + rand.N(3*time.Second)
		if i%2 == 0 {
			victim.Kill()
			time.Sleep(length)
			victim.Launch()
		} else {
			c.CutOff(victim)
			time.Sleep(length)
			c.CutOff(nil)
		}
		c.AwaitHealthy()
	}
	time.Sleep(time.Second)
}

// recordTraffic runs the suite's clients during the faults, and returns what they saw.
func recordTraffic(t *testing.T, c *cluster.Cluster, kind traffic.Traffic) []report.ClientReport {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Timeout+time.Duration(*faultCount)*20*time.Second)
	defer cancel()
	hosts, logger, ids, start := cluster.URLs(c.Members...), zap.NewNop(), identity.NewIDProvider(), time.Now()
	writers, watchers := client.NewSet(ids, start), client.NewSet(ids, start)
	defer writers.Close()
	defer watchers.Close()
	cluster.Must(t, traffic.CheckEmptyDatabaseAtStart(ctx, logger, hosts, writers))
	lastRevision, watched, finish := make(chan int64, 1), make(chan error, 1), make(chan struct{})
	go func() {
		watched <- client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: logger, Endpoints: hosts, MaxRevisionChan: lastRevision, ClientSet: watchers})
	}()

	var running sync.WaitGroup
	limiter, keys, objects := rate.NewLimiter(300, 300), traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	cluster.Must(t, traffic.SimulateKeyValueTraffic(ctx, &running, &traffic.KeyValue{MemberClientCount: 3, ClusterClientCount: 1}, hosts, writers, kind,
		traffic.RunTrafficLoopParam{QPSLimiter: limiter, IDs: ids, LeaseIDStorage: identity.NewLeaseIDStorage(),
			NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(3), KeyStore: keys, Storage: objects, Finish: finish}))
	cluster.Must(t, traffic.SimulateWatchTraffic(ctx, &running, &traffic.WatchDefault, hosts, writers, kind,
		traffic.RunWatchLoopParam{Config: traffic.WatchDefault, QPSLimiter: limiter, KeyStore: keys, Storage: objects, Finish: finish, Logger: logger}))
	cluster.Must(t, traffic.SimulateCompactionTraffic(ctx, &running, &traffic.CompactionDefault, hosts, writers, kind,
		traffic.RunCompactLoopParam{Period: traffic.CompactionDefault.Period, Finish: finish}))
	injectFaults(c)
	close(finish)
	running.Wait()

	// The watchers stop at this write, which follows all writes without an answer.
	last := ok(ok(writers.NewClient(hosts))(t).Put(ctx, "last", "write"))(t)
	lastRevision <- last.Header.Revision
	cluster.Must(t, <-watched)
	return slices.Concat(writers.Reports(), watchers.Reports())
}

// changesKeys reports whether an answered transaction has used a revision.
func changesKeys(request *model.TxnRequest, response *model.TxnResponse) bool {
	ops := request.OperationsOnSuccess
	if response.Failure {
		ops = request.OperationsOnFailure
	}
	for i, op := range ops {
		if op.Type == model.PutOperation || response.Results[i].Deleted > 0 {
			return true
		}
	}
	return false
}

// watchedChanges returns the changes of each revision, from the response that has the most of them.
func watchedChanges(reports []report.ClientReport) map[int64][]model.EtcdOperation {
	changes := map[int64][]model.EtcdOperation{}
	for _, r := range reports {
		for _, watch := range r.Watch {
			for _, response := range watch.Responses {
				seen := map[int64][]model.EtcdOperation{}
				for _, event := range response.Events {
					op := model.EtcdOperation{Type: event.Type, Delete: model.DeleteOptions{Key: event.Key}}
					if event.Type == model.PutOperation {
						op = model.EtcdOperation{Type: event.Type, Put: model.PutOptions{Key: event.Key, Value: event.Value}}
					}
					if seen[event.Revision] = append(seen[event.Revision], op); len(seen[event.Revision]) > len(changes[event.Revision]) {
						changes[event.Revision] = seen[event.Revision]
					}
				}
			}
		}
	}
	return changes
}

// orderOfWrites replaces etcd's log, from which the suite would read it. A revision belongs to the transaction whose
// response names it. The others, which are ends of leases and writes without an answer, are rebuilt from their events.
func orderOfWrites(t *testing.T, reports []report.ClientReport) []model.EtcdRequest {
	var grants, compactions []model.EtcdRequest
	writes, unanswered := map[int64]model.EtcdRequest{}, 0
	for revision, ops := range watchedChanges(reports) {
		writes[revision] = model.EtcdRequest{Type: model.Txn, Txn: &model.TxnRequest{OperationsOnSuccess: ops}}
	}
	for _, r := range reports {
		for _, op := range r.KeyValue {
			request, response := op.Input.(model.EtcdRequest), op.Output.(model.MaybeEtcdResponse)
			switch {
			case request.Type == model.Compact && response.Error != "":
				compactions = append(compactions, request) // the checker would otherwise assume that it had no effect
			case response.Error != "" && !request.IsRead():
				unanswered++
			case request.Type == model.LeaseGrant:
				grants = append(grants, request)
			case request.Type == model.Txn && response.Txn != nil && changesKeys(request.Txn, response.Txn):
				writes[response.Revision] = request
			}
		}
	}
	for i, revision := range slices.Sorted(maps.Keys(writes)) {
		requireEqual(t, "the next revision", revision, int64(i)+2)
		grants = append(grants, writes[revision])
	}
	t.Logf("%d revisions, %d writes without an answer", len(writes), unanswered)
	requireEqual(t, "the traffic has made progress", len(writes) > 100, true)
	return append(grants, compactions...)
}

func TestRobustness(t *testing.T) {
	traffic.RequestTimeout = 3 * time.Second
	for name, kind := range map[string]traffic.Traffic{"etcd": traffic.EtcdPutDeleteLease, "kubernetes": traffic.Kubernetes} {
		t.Run(name, func(t *testing.T) {
			reports := recordTraffic(t, cluster.Start(t, cluster.Options{Etcd: *onEtcd, Links: true}), kind)
			config := validate.Config{ExpectRevisionUnique: kind.ExpectUniqueRevision()}
			result := validate.ValidateAndReturnVisualize(zap.NewNop(), config, reports, orderOfWrites(t, reports), 5*time.Minute)
			cluster.Must(t, result.Error())
			for _, check := range []validate.Result{result.Linearization.Result, result.Watch, result.Serializable} {
				requireEqual(t, "a checker's result", check.Status, validate.Success)
			}
		})
	}
}
