package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// The set "own" compares Kvorum's own API with etcd's.
var own = &set{name: "own", pairs: 11, slice: 240 * time.Millisecond, ratios: map[string]float64{}}

// dialOwnAPI opens a new connection with gRPC's defaults.
func (t *trial) dialOwnAPI(member *cluster.Member) *grpc.ClientConn {
	connection := must(grpc.NewClient(member.OwnAPIAddress(), grpc.WithTransportCredentials(insecure.NewCredentials())))(t)
	t.Cleanup(func() { connection.Close() })
	return connection
}

// stubs makes calls with generated stubs. It spreads them over all members, as a load balancer would.
type stubs struct {
	*trial
	connections []*grpc.ClientConn
}

func newStubs(t *trial) stubs {
	s := stubs{trial: t}
	for _, member := range t.Members {
		s.connections = append(s.connections, t.dialOwnAPI(member))
	}
	return s
}

func (s stubs) any() *grpc.ClientConn { return s.connections[rand.IntN(len(s.connections))] }

func (s stubs) put(key string, value []byte) {
	if s.Etcd {
		must(pb.NewKVClient(s.any()).Put(s.ctx, &pb.PutRequest{Key: []byte(key), Value: value}))(s)
	} else {
		must(v1.NewEntryServiceClient(s.any()).Put(s.ctx, &v1.PutEntryRequest{Key: key, Value: value}))(s)
	}
}

func (s stubs) get(key string) {
	if !s.Etcd {
		must(v1.NewEntryServiceClient(s.any()).Get(s.ctx, &v1.GetEntryRequest{Key: key}))(s)
	} else if len(must(pb.NewKVClient(s.any()).Range(s.ctx, &pb.RangeRequest{Key: []byte(key)}))(s).Kvs) != 1 {
		s.Fatalf("a key is missing")
	}
}

// watchEtcd passes the later events of a prefix to receive, from another goroutine.
func (t *trial) watchEtcd(connection *grpc.ClientConn, prefix string, receive func(*pb.WatchResponse)) {
	stream := must(pb.NewWatchClient(connection).Watch(t.ctx))(t)
	create := &pb.WatchCreateRequest{Key: []byte(prefix), RangeEnd: []byte(prefix + "\xff")}
	cluster.Must(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	must(stream.Recv())(t)
	go func() {
		for response, err := stream.Recv(); err == nil; response, err = stream.Recv() {
			receive(response)
		}
	}()
}

// subscribe passes the first snapshot's end and all later updates to receive. It returns after that snapshot.
func (t *trial) subscribe(connection *grpc.ClientConn, request *v1.SubscribeRequest, receive func([]*v1.MetadataUpdate)) {
	stream := must(v1.NewMetadataStreamServiceClient(connection).Subscribe(t.ctx, request))(t)
	for end := -1; end < 0; {
		updates := must(stream.Recv())(t).Updates
		if end = slices.IndexFunc(updates, func(u *v1.MetadataUpdate) bool { return u.GetSnapshotEnd() != nil }); end >= 0 {
			receive(updates[end:])
		}
	}
	go func() {
		for response, err := stream.Recv(); err == nil; response, err = stream.Recv() {
			receive(response.Updates)
		}
	}()
}

// stubStage has single puts and gets.
func stubStage() stage {
	const keys = 256
	value := make([]byte, 256)
	s := stage{set: own, prepare: func(c *caller) {
		calls := newStubs(c.trial)
		c.inParallel(keys, func(i int) { calls.put(fmt.Sprint("data/", i), value) })
	}}
	add := func(verb string, call func(calls stubs, key string)) {
		for _, callers := range []int{1, 16, keys} {
			s.rates = append(s.rates, rate{fmt.Sprint("own-", verb, "-", callers), callers, false, func(c *caller) work {
				calls := newStubs(c.trial)
				return func(c *caller) { call(calls, fmt.Sprint("data/", c.index)) }
			}})
		}
	}
	add("put", func(calls stubs, key string) { calls.put(key, value) })
	add("get", stubs.get)
	return s
}

// ownStages gives each set of subscribers its own clusters, because they stay until those end.
func ownStages() []stage {
	stages := []stage{stubStage()}
	for _, count := range []int{3, 100, 1000} {
		stages = append(stages, fanOutStage("own", count, stubFanOut), fanOutStage("own-library", count, libraryFanOut), confirmedStage(count))
	}
	return stages
}
