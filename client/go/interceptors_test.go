package kvorum_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

var plaintext = grpc.WithTransportCredentials(insecure.NewCredentials())

func serviceOf(request any) (string, bool) {
	key := request.(*health.HealthCheckRequest).Service
	return key, key != ""
}

// service runs nodes and a caller for one topic. Its method is gRPC's health check.
type service struct {
	health.UnimplementedHealthServer
	t      *testing.T
	client *kvorum.Client
	config kvorum.NodeConfig
	stub   health.HealthClient
	method func(ctx context.Context, key string) error
	owners [4]atomic.Pointer[kvorum.Shard] // by partition, from Claim until the handler returns
}

func newService(t *testing.T, topic string, options ...grpc.DialOption) *service {
	s := &service{t: t, client: connectWith(certificatesOf("admin"), options...), config: kvorum.NodeConfig{Topics: []string{topic}}}
	t.Cleanup(s.client.Close)
	createTopic(t, s.client, topic, int32(len(s.owners)))
	router := must(s.client.NewRouter(t.Context(), topic))
	conn := must(router.NewConn(plaintext, grpc.WithUnaryInterceptor(router.UnaryInterceptor(serviceOf))))
	t.Cleanup(func() { conn.Close() })
	s.stub = health.NewHealthClient(conn)
	return s
}

func (s *service) Check(ctx context.Context, request *health.HealthCheckRequest) (*health.HealthCheckResponse, error) {
	return &health.HealthCheckResponse{}, s.method(ctx, request.Service)
}

func (s *service) call(key string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	_, err := s.stub.Check(ctx, &health.HealthCheckRequest{Service: key})
	return err
}

func (s *service) ownerOf(key string) *kvorum.Shard {
	return s.owners[kvorum.PartitionFor(key, int32(len(s.owners)))].Load()
}

// startNode runs a node whose shards need the time `opening` after their claim. stop waits for the hand-over.
func (s *service) startNode(client *kvorum.Client, opening time.Duration) (node *kvorum.Node, stop func()) {
	listener, config := must(net.Listen("tcp", "127.0.0.1:0")), s.config
	config.Address = listener.Addr().String()
	node = must(client.NewNode(config))
	server := grpc.NewServer(grpc.UnaryInterceptor(node.UnaryInterceptor(config.Topics[0], serviceOf)))
	health.RegisterHealthServer(server, s)
	go server.Serve(listener)
	ctx, cancel := context.WithCancel(s.t.Context())
	served := make(chan error)
	go func() {
		served <- node.Serve(ctx, func(ctx context.Context, shard *kvorum.Shard) error {
			if err := shard.Claim(); err != nil {
				return err
			}
			if s.owners[shard.Partition].Swap(shard) != nil {
				s.t.Error("two owners for partition", shard.Partition)
			}
			defer s.owners[shard.Partition].Store(nil)
			select {
			case <-time.After(opening):
			case <-ctx.Done():
			}
			return shard.Serve(nil)
		})
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-served; err != nil && !errors.Is(err, kvorum.ErrClosed) {
			s.t.Error(err)
		}
		server.GracefulStop()
	})
	s.t.Cleanup(stop)
	return node, stop
}

func TestClusterHandsShardsOverWithoutAFailedOrDoublyOwnedCall(t *testing.T) {
	s := newService(t, "traffic")
	var executed, succeeded atomic.Int64
	var tokens sync.Map
	s.method = func(ctx context.Context, key string) error {
		shard := kvorum.ShardFromContext(ctx)
		wasOwner := s.ownerOf(key) == shard
		time.Sleep(10 * time.Millisecond) // so that calls are in progress at each hand-over
		if !wasOwner || s.ownerOf(key) != shard {
			return errors.New("the call has run outside its shard's claim")
		}
		executed.Add(1)
		tokens.Store(shard.Token(), nil)
		return ctx.Err()
	}
	var isOver atomic.Bool
	var callers sync.WaitGroup
	for _, key := range "abcdefgh" {
		callers.Go(func() {
			for !isOver.Load() {
				if err := s.call(string(key), time.Minute); err != nil {
					t.Error(err)
					return
				}
				succeeded.Add(1)
			}
		})
	}
	stopPrevious := func() {}
	for range 3 {
		node, stop := s.startNode(s.client, 50*time.Millisecond) // it refuses calls while it opens a shard
		eventually(t, node.Proven)
		stopPrevious()
		stopPrevious = stop
		for partition := range int32(len(s.owners)) {
			eventually(t, func() bool {
				shard := node.Shard("traffic", partition)
				if shard == nil {
					return false
				}
				_, hasServed := tokens.Load(shard.Token())
				return hasServed || t.Failed()
			})
		}
	}
	isOver.Store(true)
	callers.Wait()
	if executed.Load() != succeeded.Load() {
		t.Error(executed.Load(), "calls were executed, and", succeeded.Load(), "have succeeded")
	}
}

func TestClusterCallsCountAsLoadAndAreNotRepeatedAfterTheirOwnFailure(t *testing.T) {
	var renewal atomic.Pointer[v1.ClaimPartitionsRequest]
	s := newService(t, "counted", grpc.WithUnaryInterceptor(func(ctx context.Context, method string,
		request, response any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		err := invoke(ctx, method, request, response, conn, options...)
		switch request := request.(type) {
		case *v1.RegisterBrokerRequest:
			if request.Capacity != 2.5 {
				t.Error(request)
			}
		case *v1.ClaimPartitionsRequest:
			if err == nil {
				renewal.Store(request)
			}
		}
		return err
	}))
	s.config.Capacity = 2.5
	s.method = func(context.Context, string) error { return status.Error(codes.Unavailable, "the database is down") }
	s.startNode(s.client, 0)
	for range 3 {
		if err := s.call("a", time.Minute); status.Convert(err).Message() != "the database is down" {
			t.Fatal(err)
		}
	}
	eventually(t, func() bool { return slices.Equal(renewal.Load().GetLoad().GetTotals(), []float64{3}) })
	if request := renewal.Load(); request.Capacity != 2.5 || request.Load.Tokens[0] != s.ownerOf("a").Token() {
		t.Fatal(request)
	}
}

func TestClusterRefusesAKeyUntilItsShardIsOpen(t *testing.T) {
	s := newService(t, "opening")
	s.method = func(ctx context.Context, key string) error {
		return status.Error(codes.NotFound, fmt.Sprint(kvorum.ShardFromContext(ctx) != nil))
	}
	s.startNode(s.client, time.Hour)
	// The server's interceptor passes on a request that has no key.
	_, err := s.stub.Check(kvorum.WithKey(t.Context(), "a"), &health.HealthCheckRequest{})
	if status.Code(err) != codes.NotFound || status.Convert(err).Message() != "false" {
		t.Fatal(err)
	}
	if err := s.call("a", 200*time.Millisecond); status.Code(err) != codes.DeadlineExceeded {
		t.Fatal(err)
	}
}

func TestClusterCancelsACallThatOutlastsItsShard(t *testing.T) {
	for i, cause := range []error{kvorum.ErrShardLost, kvorum.ErrShardMoving} {
		s, hasBegun, result := newService(t, fmt.Sprint("endless-", i)), make(chan bool), make(chan error)
		s.config.Lease = 6 * time.Second
		s.method = func(ctx context.Context, key string) error {
			close(hasBegun)
			<-ctx.Done()
			if s.ownerOf(key) != kvorum.ShardFromContext(ctx) {
				t.Error("the shard was released first")
			}
			return context.Cause(ctx)
		}
		client := connect()
		defer client.Close()
		_, stop := s.startNode(client, 0)
		go func() { result <- s.call("a", time.Minute) }()
		<-hasBegun
		if cause == kvorum.ErrShardLost {
			client.Close()
		} else {
			_, stopSuccessor := s.startNode(s.client, 0)
			defer stopSuccessor()
		}
		stop()
		if err := <-result; status.Convert(err).Message() != cause.Error() {
			t.Error(err)
		}
	}
}
