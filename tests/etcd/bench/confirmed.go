package main

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// confirmedStage has writes that return when each of `count` brokers has applied them.
func confirmedStage(count int) stage {
	writes := map[*trial]work{}
	s := stage{set: own, prepare: func(c *caller) {
		if c.Etcd {
			writes[c.trial] = startConfirmingWatchers(c.trial, count)
		} else {
			writes[c.trial] = startBrokers(c.trial, count)
		}
	}}
	for _, writers := range []int{1, 16} {
		name := fmt.Sprint("own-confirmed-", count, "-by-", writers)
		s.rates = append(s.rates, rate{name, writers, false, func(c *caller) work { return writes[c.trial] }})
	}
	return s
}

// acknowledger reports the newest applied position, with one call at a time.
type acknowledger struct {
	applied atomic.Int64
	changed chan struct{}
}

func startAcknowledger(t *trial, send func(position int64) error) *acknowledger {
	a := &acknowledger{changed: make(chan struct{}, 1)}
	go func() {
		for sent := int64(0); ; {
			select {
			case <-t.ctx.Done():
				return
			case <-a.changed:
			}
			if position := a.applied.Load(); position > sent && send(position) == nil {
				sent = position
			}
		}
	}()
	return a
}

func (a *acknowledger) advance(position int64) {
	a.applied.Store(position)
	select {
	case a.changed <- struct{}{}:
	default:
	}
}

// startBroker returns when the broker is unfenced.
func startBroker(t *trial, id int32, leader *grpc.ClientConn, stream *grpc.ClientConn) {
	service := v1.NewBrokerServiceClient(leader)
	epoch := must(service.RegisterBroker(t.ctx, &v1.RegisterBrokerRequest{BrokerId: id, IncarnationId: []byte(rand.Text()[:16]),
		Endpoints: []*v1.Endpoint{{Name: "PLAINTEXT", Host: "localhost", Port: 9092}}}))(t).BrokerEpoch
	a := startAcknowledger(t, func(offset int64) error {
		_, err := service.AcknowledgeMetadata(t.ctx, &v1.AcknowledgeMetadataRequest{BrokerId: id, BrokerEpoch: epoch, AppliedOffset: offset})
		return err
	})
	// The other brokers' registrations are not acknowledged, because each would cause a call of every broker.
	var applied atomic.Int64
	t.subscribe(stream, &v1.SubscribeRequest{BrokerId: &id, BrokerEpoch: &epoch}, func(updates []*v1.MetadataUpdate) {
		hasEntry := false
		for _, update := range updates {
			applied.Store(max(applied.Load(), update.GetSnapshotEnd().GetPosition().GetOffset(), update.GetCommit().GetTo().GetOffset()))
			receiveEntries(update.GetCommit().GetRecords(), func([]byte) { hasEntry = true })
		}
		if hasEntry {
			a.advance(applied.Load())
		}
	})
	beat := func() error {
		response, err := service.Heartbeat(t.ctx, &v1.HeartbeatRequest{BrokerId: id, BrokerEpoch: epoch, AppliedOffset: applied.Load()})
		if err == nil && response.IsFenced {
			return fmt.Errorf("broker %d is fenced", id)
		}
		return err
	}
	cluster.Eventually(t, "a broker is unfenced", beat)
	go func() {
		for ticks := time.Tick(2 * time.Second); t.ctx.Err() == nil; <-ticks {
			beat()
		}
	}()
}

func startBrokers(t *trial, count int) work {
	leader := t.Leader()
	t.inParallel(count, func(i int) {
		toLeader := t.dialOwnAPI(leader)
		if member := t.Members[i%len(t.Members)]; member != leader {
			startBroker(t, int32(i), toLeader, t.dialOwnAPI(member))
		} else {
			startBroker(t, int32(i), toLeader, toLeader)
		}
	})
	calls, options := newStubs(t), &v1.WriteOptions{Wait: v1.Wait_WAIT_APPLIED_BY_ALL}
	return func(c *caller) {
		request := &v1.PutEntryRequest{Key: fmt.Sprint("data/", c.index), Options: options}
		result := must(v1.NewEntryServiceClient(calls.any()).Put(t.ctx, request))(t).Header.Propagation
		if result.GetOutcome() != v1.Propagation_OUTCOME_APPLIED || len(result.Brokers) != count {
			t.Fatalf("a write has ended with %v for %d brokers", result.GetOutcome(), len(result.GetBrokers()))
		}
	}
}

// confirmations has the revision that each watcher has acknowledged.
type confirmations struct {
	sync.Mutex
	revisions []int64
	waits     map[int64]*confirmation // by revision
}

type confirmation struct {
	missing int
	done    chan struct{}
}

func (c *confirmations) add(watcher int, revision int64) {
	c.Lock()
	defer c.Unlock()
	for wanted, wait := range c.waits {
		if c.revisions[watcher] < wanted && wanted <= revision {
			if wait.missing--; wait.missing == 0 {
				close(wait.done)
				delete(c.waits, wanted)
			}
		}
	}
	c.revisions[watcher] = revision
}

func (c *confirmations) await(revision int64) {
	wait := &confirmation{done: make(chan struct{})}
	c.Lock()
	for _, acknowledged := range c.revisions {
		if acknowledged < revision {
			wait.missing++
		}
	}
	if wait.missing == 0 {
		close(wait.done)
	} else {
		c.waits[revision] = wait
	}
	c.Unlock()
	<-wait.done
}

// startConfirmingWatchers gives the same guarantee on etcd. Each watcher writes a key that the writers watch.
func startConfirmingWatchers(t *trial, count int) work {
	t.inParallel(count, func(i int) {
		connection := t.dialOwnAPI(t.Members[i%len(t.Members)])
		a := startAcknowledger(t, func(revision int64) error {
			_, err := pb.NewKVClient(connection).Put(t.ctx, &pb.PutRequest{Key: fmt.Append(nil, "applied/", i), Value: fmt.Append(nil, revision)})
			return err
		})
		t.watchEtcd(connection, "data/", func(response *pb.WatchResponse) {
			a.advance(response.Events[len(response.Events)-1].Kv.ModRevision)
		})
	})
	all := &confirmations{revisions: make([]int64, count), waits: map[int64]*confirmation{}}
	t.watchEtcd(t.dialOwnAPI(t.Leader()), "applied/", func(response *pb.WatchResponse) {
		for _, event := range response.Events {
			all.add(must(strconv.Atoi(string(event.Kv.Key[len("applied/"):])))(t), must(strconv.ParseInt(string(event.Kv.Value), 10, 64))(t))
		}
	})
	calls := newStubs(t)
	return func(c *caller) {
		all.await(must(pb.NewKVClient(calls.any()).Put(t.ctx, &pb.PutRequest{Key: fmt.Append(nil, "data/", c.index)}))(t).Header.Revision)
	}
}
