package etcd_test

import (
	"context"
	"fmt"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/proto"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// The differential test's calls of the services Lease, Lock and Election.

const maxTTL = 9_000_000_000

func (d *differential) useLease() {
	r, id := d.route(), sometimes(d.generator, 97, d.lease())
	switch n := d.IntN(100); {
	case n < 5:
		d.grantBriefly(r)
	case n < 40:
		ttl := pick[int64](d.generator, 100_000, 100_000, 200_000, maxTTL, maxTTL+1, math.MaxInt64)
		if ttl > maxTTL { // a member refuses this itself, even if it has yet to learn that the token has ended
			d.catchUp(r)
		}
		d.compare(r, grantMethod, &pb.LeaseGrantRequest{ID: d.lease(), TTL: ttl})
	case n < 50:
		d.compare(r, revokeMethod, &pb.LeaseRevokeRequest{ID: id})
	case n < 70:
		requests := []proto.Message{&pb.LeaseKeepAliveRequest{ID: id}}
		for r.over == overGRPC && d.percent(50) {
			requests = append(requests, &pb.LeaseKeepAliveRequest{ID: d.lease()})
		}
		d.compare(d.catchUp(r), keepAliveMethod, requests...)
	case n < 92:
		d.compare(d.catchUp(r), timeToLiveMethod, &pb.LeaseTimeToLiveRequest{ID: id, Keys: d.percent(70)})
	default:
		d.compare(d.catchUp(r), leasesMethod, &pb.LeaseLeasesRequest{})
	}
}

// grantBriefly lets the servers choose an id, and revokes the lease before its id or its expiry can cause a difference.
func (d *differential) grantBriefly(r route) {
	request := &pb.LeaseGrantRequest{TTL: pick[int64](d.generator, math.MinInt64, -1, 0, 1, 2, 3, 60)}
	var answers [2][]answer
	for i, s := range d.sides {
		answers[i] = s.call(r, grantMethod, request)
		s.call(r, revokeMethod, &pb.LeaseRevokeRequest{ID: first[*pb.LeaseGrantResponse](answers[i]).GetID()})
	}
	d.check(r, grantMethod, request, answers)
}

func (d *differential) expireLease() {
	const id = 99
	d.compare(d.route(), grantMethod, &pb.LeaseGrantRequest{ID: id, TTL: 4})
	d.compare(d.route(), txnMethod, &pb.TxnRequest{Success: []*pb.RequestOp{
		putOp(&pb.PutRequest{Key: []byte("b"), Lease: id}), putOp(&pb.PutRequest{Key: []byte("a"), Lease: id})}})
	for _, s := range d.sides {
		d.awaitKey(s, []byte("a"), false)
	}
	d.compareState()
}

func (d *differential) hasKey(s *side, key []byte) bool {
	return s.read(d.t, 0, &pb.RangeRequest{Key: key}).Count > 0
}

func (d *differential) awaitKey(s *side, key []byte, exists bool) {
	cluster.Eventually(d.t, fmt.Sprintf("the existence of %q is %v", key, exists), func() error {
		if d.hasKey(s, key) != exists {
			return fmt.Errorf("not on this side (etcd: %v) after call %d", s.Etcd, d.calls)
		}
		return nil
	})
}

// queue returns the keys of a lock or an election, oldest first.
func (d *differential) queue(name string) []*mvccpb.KeyValue {
	return d.sides[0].read(d.t, 0, &pb.RangeRequest{
		Key: []byte(name + "/"), RangeEnd: []byte(name + "0"), SortTarget: pb.RangeRequest_CREATE}).Kvs
}

func (d *differential) useRecipe() {
	name, lease := pick(d.generator, "l", "l", "l/1", ""), d.lease()
	leader := &v3electionpb.LeaderKey{Name: []byte(name), Key: fmt.Appendf(nil, "%s/%x", name, lease), Lease: lease}
	if queue := d.queue(name); len(queue) > 0 && d.percent(80) {
		leader.Key, leader.Rev = queue[0].Key, queue[0].CreateRevision-sometimes[int64](d.generator, 15, 1)
	}
	switch n := d.IntN(100); {
	case n < 25:
		d.acquire(name, lease, lockMethod, &v3lockpb.LockRequest{Name: []byte(name), Lease: lease})
	case n < 50:
		d.acquire(name, lease, campaignMethod, &v3electionpb.CampaignRequest{Name: []byte(name), Lease: lease, Value: d.value()})
	case n < 60:
		d.compare(d.route(), unlockMethod, &v3lockpb.UnlockRequest{Key: sometimes(d.generator, 90, leader.Key)})
	case n < 72:
		d.compare(d.route(), proclaimMethod, &v3electionpb.ProclaimRequest{Leader: sometimes(d.generator, 90, leader), Value: d.value()})
	case n < 82:
		d.compare(d.route(), resignMethod, &v3electionpb.ResignRequest{Leader: sometimes(d.generator, 90, leader)})
	case n < 94:
		d.compare(d.route(), leaderMethod, &v3electionpb.LeaderRequest{Name: []byte(name)})
	default:
		d.observe(name)
	}
}

// acquire calls Lock or Campaign. If the call has to wait, it is cancelled, or its predecessors are removed.
func (d *differential) acquire(name string, lease int64, m method, request proto.Message) {
	r, key, queue := d.route(), fmt.Appendf(nil, "%s/%x", name, lease), d.queue(name)
	timeToLive := d.sides[0].call(route{over: overGRPC}, timeToLiveMethod, &pb.LeaseTimeToLiveRequest{ID: lease})
	isQueued := d.hasKey(d.sides[0], key)
	lacksLease := first[*pb.LeaseTimeToLiveResponse](timeToLive).GetTTL() < 0
	if m == campaignMethod && isQueued && lacksLease {
		return // both fail, but etcd also deletes the key, which another call has written
	}
	if len(queue) == 0 || string(queue[0].Key) == string(key) || !isQueued && lacksLease {
		d.compare(r, m, request)
		return
	} else if isQueued {
		return // nothing would show when the call has begun to wait
	}
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Timeout)
	defer cancel()
	var waiting [2]<-chan answer
	for i, s := range d.sides {
		waiting[i] = s.at(r).start(ctx, r.over, m, request)
		d.awaitKey(s, key, true)
	}
	if d.percent(25) {
		cancel()
		d.awaitCleanup(key)
		return
	}
	// etcd lets a candidate win although its key is gone, and Kvorum deliberately does not.
	if m == lockMethod && d.percent(40) {
		d.compare(d.route(), revokeMethod, &pb.LeaseRevokeRequest{ID: lease})
	}
	for _, kv := range queue {
		d.compare(d.route(), unlockMethod, &v3lockpb.UnlockRequest{Key: kv.Key})
	}
	d.check(r, m, request, [2][]answer{collect(waiting[0]), collect(waiting[1])})
}

// awaitCleanup waits until both sides have deleted the key of a cancelled call.
func (d *differential) awaitCleanup(key []byte) {
	for _, s := range d.sides {
		// etcd leaves the key if the cancellation overtakes the response to its own write.
		for deadline := time.Now().Add(2 * time.Second); s.Etcd && d.hasKey(s, key); {
			if time.Now().After(deadline) {
				s.call(route{over: overGRPC}, deleteMethod, &pb.DeleteRangeRequest{Key: key})
			}
		}
		d.awaitKey(s, key, false)
	}
	d.compare(d.route(), rangeMethod, &pb.RangeRequest{Key: key})
}

// observe follows an election while values change and leaders leave, until there is none and then a new one.
func (d *differential) observe(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Timeout)
	defer cancel()
	r, request := d.route(), &v3electionpb.LeaderRequest{Name: []byte(name)}
	queue := d.queue(name)
	var streams [2]<-chan answer
	for i, s := range d.sides {
		streams[i] = s.at(r).start(ctx, r.over, observeMethod, request)
	}
	next := func() { d.check(r, observeMethod, request, [2][]answer{{<-streams[0]}, {<-streams[1]}}) }
	for _, kv := range queue {
		next()
		d.compare(d.route(), putMethod, &pb.PutRequest{Key: kv.Key, Value: d.value()})
		next()
		d.compare(d.route(), deleteMethod, &pb.DeleteRangeRequest{Key: kv.Key})
	}
	d.compare(d.route(), putMethod, &pb.PutRequest{Key: []byte(name + "/new"), Value: d.value()})
	next()
}
