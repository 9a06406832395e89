package kvorum

import (
	"context"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// leaderless answers a put at offset 7, and serves only streams that need no leader.
type leaderless struct {
	v1.UnimplementedEntryServiceServer
	v1.UnimplementedMetadataStreamServiceServer
	requests chan *v1.SubscribeRequest
}

func (leaderless) Put(context.Context, *v1.PutEntryRequest) (*v1.PutEntryResponse, error) {
	return &v1.PutEntryResponse{Header: &v1.ResponseHeader{Applied: &v1.Position{Generation: 1, Offset: 7}}}, nil
}

func (s leaderless) Subscribe(request *v1.SubscribeRequest, stream v1.MetadataStreamService_SubscribeServer) error {
	s.requests <- request
	if request.Start.GetConsistency() == v1.Consistency_CONSISTENCY_LINEARIZABLE {
		return status.Error(codes.Unavailable, "no leader")
	}
	return stream.Send(&v1.SubscribeResponse{Updates: []*v1.MetadataUpdate{
		{Update: &v1.MetadataUpdate_Hello{Hello: &v1.Hello{SnapshotFollows: true}}},
		{Update: &v1.MetadataUpdate_SnapshotEnd{SnapshotEnd: &v1.SnapshotEnd{Position: request.Start.GetMinPosition()}}}}})
}

func TestAWatchBeginsLikeAReadUnlessThereIsNoLeader(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, controller := grpc.NewServer(), leaderless{requests: make(chan *v1.SubscribeRequest, 1000)}
	v1.RegisterEntryServiceServer(server, controller)
	v1.RegisterMetadataStreamServiceServer(server, controller)
	go server.Serve(listener)
	defer server.Stop()
	client, err := New(Config{Endpoints: listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.Put(t.Context(), "a", nil)
	for batch, err := range client.WatchBatches(t.Context(), "a") {
		if !batch.IsSnapshot || !batch.MayBeStale || batch.Position.Offset != 7 {
			t.Error(batch, err)
		}
		break
	}
	if first := <-controller.requests; first.Start.GetConsistency() != v1.Consistency_CONSISTENCY_LINEARIZABLE || !first.SkipEmptyCommits {
		t.Error(first)
	}
}
