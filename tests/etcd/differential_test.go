package etcd_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var (
	callCount      = flag.Int("calls", 4000, "the number of calls in the differential test")
	seed           = flag.Uint64("seed", 1, "the seed of the differential test")
	maxDifferences = flag.Int("differences", 1, "stop the differential test after this many differences")
)

// side is one of the two compared clusters.
type side struct {
	*cluster.Cluster
	endpoints []*endpoint
	token     string // of the next calls
}

func startSide(t *testing.T, options cluster.Options) *side {
	if options.Etcd {
		options.Flags = []string{"--unsafe-no-fsync", "--bcrypt-cost=4", "--auth-token-ttl=100000"}
	}
	s := &side{Cluster: cluster.Start(t, options)}
	s.connect(t)
	return s
}

func (s *side) connect(t *testing.T) {
	s.endpoints = nil
	for _, m := range s.Members {
		s.endpoints = append(s.endpoints, dial(t, m, s.Etcd))
	}
}

// route is the member and the wire of a call.
type route struct {
	member int
	over   wire
}

func (s *side) at(r route) *endpoint { return s.endpoints[r.member%len(s.endpoints)] }

// call returns the answers to a call that is not compared.
func (s *side) call(r route, m method, requests ...proto.Message) []answer {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Timeout)
	defer cancel()
	answers := collect(s.at(r).start(withToken(ctx, s.token), r.over, m, requests...))
	if m == rangeStreamMethod {
		return mergeChunks(answers)
	}
	return answers
}

// first returns the first response, or nil after an error.
func first[T proto.Message](answers []answer) (response T) {
	if len(answers) > 0 {
		response, _ = answers[0].message.(T)
	}
	return response
}

// read makes a linearizable read, after which that member has applied all earlier writes.
func (s *side) read(t *testing.T, member int, request *pb.RangeRequest) *pb.RangeResponse {
	answers := s.call(route{member, overGRPC}, rangeMethod, request)
	response := first[*pb.RangeResponse](answers)
	if response == nil {
		t.Fatalf("cannot read {%v}: %v", request, answers)
	}
	return response
}

// differential sends the same calls to a single etcd, the reference, and to three members of the subject.
type differential struct {
	*generator
	t           *testing.T
	sides       [2]*side
	streams     []*watchStream
	calls       int
	events      int
	differences int
	errors      map[string]int
	recreations map[int64]bool                   // the revisions that delete a key and put it again
	isOlder     bool                             // the reference is etcd 3.6
	skips       func(request proto.Message) bool // optional
}

func (d *differential) route() route {
	return route{d.IntN(3), pick(d.generator, overGRPC, overGRPC, overGRPC, overGRPC, overJSON, overJSON2)}
}

// catchUp prepares a member for a call that it may answer from its own state.
func (d *differential) catchUp(r route) route {
	subject := *d.sides[1]
	subject.token = ""
	if answers := subject.call(route{r.member, overGRPC}, authStatusMethod, &pb.AuthStatusRequest{}); answers[0].message == nil {
		d.t.Fatalf("member %d does not catch up: %v", r.member, answers)
	}
	return r
}

func (d *differential) reportDifference(what string, reference, subject any) {
	d.t.Errorf("call %d of seed %d, at revision %d, compacted %d: %s\n   etcd: %v\nsubject: %v",
		d.calls, *seed, d.revision, d.compacted, what, reference, subject)
	if d.differences++; d.differences >= *maxDifferences {
		d.t.FailNow()
	}
}

// check compares the answers of both sides, and follows the reference's revision.
func (d *differential) check(r route, m method, request proto.Message, answers [2][]answer) {
	d.calls++
	for _, list := range answers {
		for i := range list {
			list[i] = mask(request, list[i])
		}
	}
	if !slices.EqualFunc(answers[0], answers[1], isSameAnswer) && !(d.isOlder && hasOlderErrorOrder(answers)) {
		d.reportDifference(fmt.Sprintf("%s over %s: %s", m.name, r.over, brief(request)), answers[0], answers[1])
	}
	for _, a := range answers[0] {
		if response, hasHeader := a.message.(interface{ GetHeader() *pb.ResponseHeader }); hasHeader {
			d.revision = max(d.revision, response.GetHeader().GetRevision())
		} else if a.message == nil && r.over == overGRPC {
			d.errors[a.err]++
		}
	}
}

// compare makes a call on both sides, and returns the reference's answers.
func (d *differential) compare(r route, m method, requests ...proto.Message) []answer {
	if d.skips != nil && d.skips(requests[0]) {
		return []answer{{}}
	}
	// A compaction at such a revision makes etcd drop the key's new value, and exit at its next read.
	if compaction, isCompaction := requests[0].(*pb.CompactionRequest); isCompaction && d.recreations[compaction.Revision] {
		return []answer{{}}
	}
	answers := [2][]answer{d.sides[0].call(r, m, requests...), d.sides[1].call(r, m, requests...)}
	d.check(r, m, requests[0], answers)
	return answers[0]
}

func (d *differential) get() {
	r, request := d.route(), d.rangeRequest()
	if request.Serializable {
		d.catchUp(r)
	}
	// Without an order, etcd would sort each chunk of a stream on its own.
	if d.percent(20) && !d.isOlder && (request.SortOrder != pb.RangeRequest_NONE || request.SortTarget == pb.RangeRequest_KEY) {
		d.compare(route{r.member, overGRPC}, rangeStreamMethod, request)
	} else {
		d.compare(r, rangeMethod, request)
	}
}

func (d *differential) txn() {
	r, request := d.route(), d.txnRequest()
	if !slices.ContainsFunc(slices.Concat(request.Success, request.Failure), func(op *pb.RequestOp) bool {
		return op.GetRequestTxn() == nil && !op.GetRequestRange().GetSerializable()
	}) {
		d.catchUp(r)
	}
	if response := first[*pb.TxnResponse](d.compare(r, txnMethod, request)); response != nil && recreatesKey(executed(request, response)) {
		d.recreations[response.Header.Revision] = true
	}
}

func (d *differential) compact() {
	d.compareEvents()
	request := &pb.CompactionRequest{Revision: d.anyRevision(), Physical: d.percent(30)}
	if first[*pb.CompactionResponse](d.compare(d.route(), compactMethod, request)) != nil {
		d.compacted = request.Revision
	}
}

// oversized sends values on both sides of the limit for requests, and above the limit of the transport.
func (d *differential) oversized() {
	key := d.word()
	size := pick(d.generator, 1535, 1537, 2100) * 1024
	r := d.route()
	if size > 2<<20 {
		r.over = overGRPC
	}
	d.compare(r, putMethod, &pb.PutRequest{Key: key, Value: make([]byte, size)})
	d.compare(d.route(), deleteMethod, &pb.DeleteRangeRequest{Key: key, PrevKv: true})
}

func (d *differential) administer() {
	r := d.catchUp(d.route())
	switch d.IntN(3) {
	case 0:
		d.compare(r, alarmMethod, &pb.AlarmRequest{})
	case 1:
		d.compare(r, authStatusMethod, &pb.AuthStatusRequest{})
	default:
		d.compare(r, loginMethod, &pb.AuthenticateRequest{Name: "root", Password: "secret"})
	}
}

func (d *differential) step() {
	d.faults = pick(d.generator, 0, 0, 0, 15, 100)
	n := d.IntN(2000)
	for _, choice := range []struct {
		weight int
		run    func()
	}{
		{450, d.get}, {500, d.txn}, {190, d.useLease}, {100, d.useRecipe}, {60, d.createWatch}, {12, d.cancelWatches},
		{4, d.openStream}, {8, d.compact}, {5, d.administer}, {2, d.oversized},
		{120, func() { d.compare(d.route(), deleteMethod, d.deleteRequest()) }},
	} {
		if n -= choice.weight; n < 0 {
			choice.run()
			return
		}
	}
	d.compare(d.route(), putMethod, d.putRequest())
}

// restartSubject takes turns between the ways in which the subject recovers its state.
func (d *differential) restartSubject(round int) {
	subject := d.sides[1]
	switch round % 3 {
	case 0:
		if !subject.Etcd {
			subject.Ctl("snapshot", "make")
		}
		subject.Restart(syscall.SIGTERM)
	case 1:
		subject.Restart(syscall.SIGKILL)
	case 2:
		leader := subject.Leader()
		leader.Kill()
		leader.Launch()
		subject.AwaitHealthy()
	}
	subject.connect(d.t)
}

func (d *differential) restart(round int) {
	d.compareEvents()
	d.closeStreams(0)
	d.restartSubject(round)
	d.compareState()
	d.compare(d.route(), rangeMethod, &pb.RangeRequest{Key: fromKey, RangeEnd: fromKey, Revision: d.compacted})
	d.openStream()
	d.addWatch(d.streams[0], &pb.WatchCreateRequest{RangeEnd: fromKey, StartRevision: d.compacted, PrevKv: true})
}

func (d *differential) compareState() {
	for member := range 3 {
		r := route{member, overGRPC}
		d.compare(r, rangeMethod, &pb.RangeRequest{Key: fromKey, RangeEnd: fromKey})
		d.compare(r, leasesMethod, &pb.LeaseLeasesRequest{})
		for _, id := range leaseIDs {
			d.compare(r, timeToLiveMethod, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
		}
	}
}

// moveToEtcd replaces the subject with an etcd that starts from the subject's snapshot.
func (d *differential) moveToEtcd() {
	subject := d.sides[1]
	file := filepath.Join(subject.Dir, "snapshot.db")
	d.catchUp(route{})
	ok(cluster.Output(etcdctl(subject.Members[:1], "snapshot", "save", file)))(d.t)
	d.sides[1] = startSide(d.t, cluster.Options{Etcd: true, Size: 1, Snapshot: file})
	d.compareState()
	d.compare(d.route(), putMethod, &pb.PutRequest{Key: d.word(), PrevKv: true})
}

func startDifferential(t *testing.T) *differential {
	version := ok(cluster.Output(cluster.Command(filepath.Join(cluster.EtcdPrograms, "etcd"), "--version")))(t)
	return &differential{
		isOlder:   strings.Contains(version, "etcd Version: 3.6."),
		generator: &generator{Rand: rand.New(rand.NewPCG(*seed, 0)), compacted: 1}, t: t, errors: map[string]int{},
		recreations: map[int64]bool{},
		sides:       [2]*side{startSide(t, cluster.Options{Etcd: true, Size: 1}), startSide(t, cluster.Options{Etcd: *onEtcd})},
	}
}

func TestDifferential(t *testing.T) {
	d := startDifferential(t)
	d.compareState()
	d.compare(d.route(), compactMethod, &pb.CompactionRequest{Revision: 1})
	d.openStream()
	rounds := max(4, *callCount/4000)
	for round := range rounds {
		if round > 0 {
			d.restart(round)
		}
		if round%4 == 1 {
			d.expireLease()
		}
		for d.calls < *callCount*(round+1)/rounds {
			d.step()
		}
	}
	d.compareEvents()
	d.closeStreams(0)
	d.moveToEtcd()
	d.logSummary(rounds - 1)
}

func (d *differential) logSummary(restarts int) {
	var report strings.Builder
	for _, text := range slices.Sorted(maps.Keys(d.errors)) {
		fmt.Fprintf(&report, "\n%6d %s", d.errors[text], text)
	}
	d.t.Logf("%d calls, %d revisions, %d events, %d restarts. Errors over gRPC:%s", d.calls, d.revision, d.events, restarts, &report)
}
