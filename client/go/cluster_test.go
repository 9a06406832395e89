package kvorum_test

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the condition was not met")
		}
	}
}

func TestClusterExecutesAWriteOnceIfResponsesAreLost(t *testing.T) {
	losses, afterLoss := 2, func() {}
	client := connectWith(certificatesOf("admin"), grpc.WithUnaryInterceptor(func(ctx context.Context, method string,
		request, response any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		err := invoke(ctx, method, request, response, conn, options...)
		if method != v1.EntryService_Put_FullMethodName || err != nil || losses == 0 {
			return err
		}
		losses--
		afterLoss()
		return status.Error(codes.Unavailable, "lost")
	}))
	defer client.Close()
	if _, err := client.Put(t.Context(), "once", nil, kvorum.IfVersion(0)); err != nil || losses != 0 {
		t.Fatal(err, losses)
	}
	ctx, cancel := context.WithCancel(t.Context())
	losses, afterLoss = 1, cancel
	_, err := client.Put(ctx, "once", nil)
	if !errors.Is(err, kvorum.ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) || status.Code(err) != codes.Unknown {
		t.Fatal(err)
	}
}

func TestClusterSeesAReplacedCertificate(t *testing.T) {
	dir := t.TempDir()
	check(os.CopyFS(dir, os.DirFS(certificatesOf("broker-1"))))
	client := connectWith(dir)
	defer client.Close()
	var refusal *kvorum.Error
	if _, err := client.Put(t.Context(), "renewed", nil); !errors.As(err, &refusal) || refusal.Code != codes.PermissionDenied {
		t.Fatal(err)
	}
	check(os.RemoveAll(dir))
	check(os.CopyFS(dir, os.DirFS(certificatesOf("admin"))))
	eventually(t, func() bool {
		_, err := client.Put(t.Context(), "renewed", nil)
		return err == nil
	})
}

func TestClusterIsFoundThroughTheEnvironment(t *testing.T) {
	t.Setenv("KVORUM_ENDPOINTS", "")
	t.Setenv("KVORUM_TLS_DIRECTORY", "")
	if config := kvorum.ConfigFromEnvironment(); config.Endpoints != "" || config.TLS != nil {
		t.Fatalf("%+v", config)
	}
	t.Setenv("KVORUM_ENDPOINTS", os.Getenv("KVORUM_TEST_ENDPOINTS"))
	t.Setenv("KVORUM_TLS_DIRECTORY", certificatesOf("admin"))
	client := must(kvorum.New(kvorum.ConfigFromEnvironment()))
	defer client.Close()
	must(client.Put(t.Context(), "environment", nil))
}

func TestClusterRefusalEndsANode(t *testing.T) {
	client := connect()
	defer client.Close()
	node := must(client.NewNode(kvorum.NodeConfig{Address: "localhost:1", Topics: []string{"a"}, Lease: time.Millisecond}))
	if err := node.Serve(t.Context(), nil); status.Code(err) != codes.InvalidArgument {
		t.Fatal(err)
	}
}

// startService runs a node whose health service answers only for the keys that it serves.
func startService(t *testing.T, client *kvorum.Client) (stop func()) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	node := must(client.NewNode(kvorum.NodeConfig{Address: listener.Addr().String(), Topics: []string{"routed"}}))
	server := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, keyServer{node: node})
	go server.Serve(listener)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		done <- node.Serve(ctx, func(_ context.Context, shard *kvorum.Shard) error { return shard.Serve(nil) })
	}()
	return func() {
		cancel()
		check(<-done)
		server.Stop()
	}
}

type keyServer struct {
	grpc_health_v1.UnimplementedHealthServer
	node *kvorum.Node
}

func (s keyServer) Check(_ context.Context, r *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	if s.node.ShardFor("routed", r.Service) == nil {
		return nil, status.Error(codes.Unavailable, "not here")
	}
	return &grpc_health_v1.HealthCheckResponse{}, nil
}

func TestClusterCallsFollowTheOwnerOfTheirKey(t *testing.T) {
	client := connect()
	defer client.Close()
	conn := must(must(client.NewRouter(t.Context(), "routed")).NewConn(grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer conn.Close()
	conn.Connect() // before there is any owner
	must(v1.NewTopicServiceClient(client).CreateTopics(t.Context(), &v1.CreateTopicsRequest{
		Topics: []*v1.NewTopic{{Name: "routed", PartitionCount: 4, Exclusive: true}}}))
	stub := grpc_health_v1.NewHealthClient(conn)
	countOwners := func() int {
		owners := map[string]bool{}
		for key := range strings.SplitSeq("abcdefghijklmnop", "") {
			var owner peer.Peer
			request := &grpc_health_v1.HealthCheckRequest{Service: key}
			if _, err := stub.Check(kvorum.WithKey(t.Context(), key), request, grpc.Peer(&owner)); err != nil {
				return 0
			}
			owners[owner.Addr.String()] = true
		}
		return len(owners)
	}
	stopFirst := startService(t, client)
	defer startService(t, client)()
	eventually(t, func() bool { return countOwners() == 2 })
	stopFirst()
	eventually(t, func() bool { return countOwners() == 1 })
	if _, err := stub.Check(t.Context(), nil); status.Code(err) != codes.Internal {
		t.Fatal("a call without a key:", err)
	}
}
