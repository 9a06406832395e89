package main

import (
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/proto"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

func (c *caller) grant() int64 {
	return ask[*pb.LeaseGrantResponse](c, &pb.LeaseGrantRequest{TTL: 3600}).ID
}

// first opens a stream, and closes it after one response for each request.
func (c *caller) first(requests ...proto.Message) {
	s := c.open(requests...)
	defer s.close()
	for range requests {
		s.next()
	}
}

func watchOf(revision int64) proto.Message {
	create := &pb.WatchCreateRequest{Key: []byte(keyOf(0)), RangeEnd: []byte(keyOf(manyKeys)), StartRevision: revision}
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
}

func (s *stream) awaitEvents(count int) {
	for count > 0 {
		response := s.next().(*pb.WatchResponse)
		if count -= len(response.Events); response.Canceled {
			s.Fatalf("a watch was cancelled: %v", response)
		}
	}
}

func watchRates() []rate {
	rates := []rate{
		both("watch-create-1", just(func(c *caller) { c.first(watchOf(0)) })),
		{"watch-create-1000", 1, false, just(func(c *caller) { c.first(slices.Repeat([]proto.Message{watchOf(0)}, 1000)...) })},
	}
	for _, count := range []int{1, 100} {
		rates = append(rates, both(fmt.Sprint("watch-event-", count), just(func(c *caller) {
			streams, watch := make([]*stream, count), watchOf(c.revision()+1)
			for i := range streams {
				streams[i] = c.open(watch)
				defer streams[i].close()
				streams[i].next()
			}
			c.startClock()
			c.send(putOf(keyOf(0), 256))
			for _, s := range streams {
				s.awaitEvents(1)
			}
		})))
	}
	for _, count := range []int{10, 4000} {
		rates = append(rates, both(fmt.Sprint("watch-replay-", count), func(c *caller) work {
			revision := c.revision()
			c.putMany(count, 0)
			return func(c *caller) {
				s := c.open(watchOf(revision + 1))
				defer s.close()
				s.awaitEvents(count)
			}
		}))
	}
	return rates
}

func leaseRates() (rates []rate) {
	for _, count := range []int{1, 1000} {
		rates = append(rates,
			both(fmt.Sprint("lease-list-", count), func(c *caller) work {
				c.inParallel(count, func(int) { c.grant() })
				return func(c *caller) { c.send(&pb.LeaseLeasesRequest{}) }
			}),
			both(fmt.Sprint("lease-keys-", count), func(c *caller) work {
				lease := c.grant()
				c.putMany(count, lease)
				return func(c *caller) { c.send(&pb.LeaseTimeToLiveRequest{ID: lease, Keys: true}) }
			}),
			rate{fmt.Sprint("lease-renew-", count), 1, count == 1, func(c *caller) work {
				requests := slices.Repeat([]proto.Message{&pb.LeaseKeepAliveRequest{ID: c.grant()}}, count)
				return func(c *caller) { c.first(requests...) }
			}},
			both(fmt.Sprint("lease-revoke-", count), just(func(c *caller) {
				lease := c.grant()
				c.putMany(count, lease)
				c.startClock()
				c.send(&pb.LeaseRevokeRequest{ID: lease})
			})))
	}
	return append(rates, both("lease-grant", sending(&pb.LeaseGrantRequest{TTL: 3600})))
}

// lockRates acquire and release, without and with contention.
func lockRates() (rates []rate) {
	for _, callers := range []int{1, 16} {
		add := func(name string, hasJSON bool, cycle func(c *caller, session *concurrency.Session)) {
			rates = append(rates, rate{fmt.Sprint(name, "-", callers), callers, hasJSON, func(c *caller) work {
				sessions := make([]*concurrency.Session, callers)
				for i := range sessions {
					sessions[i] = must(concurrency.NewSession(c.client, concurrency.WithTTL(3600)))(c)
				}
				return func(c *caller) { cycle(c, sessions[c.index]) }
			}})
		}
		add("mutex", false, func(c *caller, session *concurrency.Session) {
			mutex := concurrency.NewMutex(session, "mutex")
			cluster.Must(c, mutex.Lock(c.ctx))
			cluster.Must(c, mutex.Unlock(c.ctx))
		})
		add("lock", callers == 1, func(c *caller, session *concurrency.Session) {
			held := ask[*v3lockpb.LockResponse](c, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(session.Lease())})
			c.send(&v3lockpb.UnlockRequest{Key: held.Key})
		})
		add("election", callers == 1, func(c *caller, session *concurrency.Session) {
			won := ask[*v3electionpb.CampaignResponse](c, &v3electionpb.CampaignRequest{Name: []byte("election"), Lease: int64(session.Lease())})
			c.send(&v3electionpb.ProclaimRequest{Leader: won.Leader, Value: []byte("value")}, &v3electionpb.ResignRequest{Leader: won.Leader})
		})
	}
	add := func(name string, call func(*caller, ...proto.Message)) {
		rates = append(rates, both(name, func(c *caller) work {
			c.send(&v3electionpb.CampaignRequest{Name: []byte(name), Lease: c.grant()})
			return func(c *caller) { call(c, &v3electionpb.LeaderRequest{Name: []byte(name)}) }
		}))
	}
	add("election-leader", (*caller).send)
	add("election-observe", (*caller).first)
	return rates
}

func serviceStage() stage {
	return stage{set: wide, rates: slices.Concat(watchRates(), leaseRates(), lockRates(), []rate{
		both("member-list", sending(&pb.MemberListRequest{Linearizable: true})),
		both("status", sending(&pb.StatusRequest{})),
		both("alarm-list", sending(&pb.AlarmRequest{})),
		both("defragment", sending(&pb.DefragmentRequest{})),
	})}
}
