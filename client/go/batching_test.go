package kvorum

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

type writeStream = v1.PipelineService_WriteServer

// scripted answers a unary call with version 1, and holds those for the key "held". Its batches have version 2.
type scripted struct {
	v1.UnimplementedEntryServiceServer
	v1.UnimplementedPipelineServiceServer
	onPipeline func(writeStream) error
	onGetMany  func(*v1.GetEntriesRequest) (*v1.GetEntriesResponse, error)
	held       chan struct{}
	lastPut    atomic.Pointer[v1.PutEntryRequest]
	batches    atomic.Int32 // pipelines and GetMany calls
}

func (s *scripted) hold(ctx context.Context, key string) {
	if key == "held" {
		s.held <- struct{}{}
		<-ctx.Done()
	}
}

func (s *scripted) Put(ctx context.Context, r *v1.PutEntryRequest) (*v1.PutEntryResponse, error) {
	s.lastPut.Store(r)
	s.hold(ctx, r.Key)
	return &v1.PutEntryResponse{Version: 1}, ctx.Err()
}

func (s *scripted) Get(ctx context.Context, r *v1.GetEntryRequest) (*v1.GetEntryResponse, error) {
	s.hold(ctx, r.Key)
	return &v1.GetEntryResponse{Entry: &v1.Entry{Version: 1}}, ctx.Err()
}

func (s *scripted) Write(stream writeStream) error {
	s.batches.Add(1)
	return s.onPipeline(stream)
}

func (s *scripted) GetMany(_ context.Context, r *v1.GetEntriesRequest) (*v1.GetEntriesResponse, error) {
	s.batches.Add(1)
	return s.onGetMany(r)
}

func startScripted(t *testing.T, s *scripted, config Config) *Client {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	s.held = make(chan struct{}, 100)
	v1.RegisterEntryServiceServer(server, s)
	v1.RegisterPipelineServiceServer(server, s)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	config.Endpoints, config.Timeout = listener.Addr().String(), time.Minute
	client, err := New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// busyClient returns a client whose next call always overlaps enough others.
func busyClient(t *testing.T, s *scripted, config Config) *Client {
	client := startScripted(t, s, config)
	conn, _ := client.endpoints.pool.get(client.endpoints.preferred())
	conn.batcher.writes.calls.Add(minOverlappingCalls)
	conn.batcher.gets.calls.Add(minOverlappingCalls)
	return client
}

// answerWrites serves a pipeline until its end. A nil result leaves the write unanswered.
func answerWrites(answer func(*v1.PutEntryRequest) *v1.PipelinedResult) func(writeStream) error {
	return func(stream writeStream) error {
		for message, err := stream.Recv(); err == nil; message, err = stream.Recv() {
			for _, write := range message.Writes {
				if result := answer(write.GetPutEntry()); result != nil {
					result.Tag = write.Tag
					stream.Send(&v1.WriteResponse{Results: []*v1.PipelinedResult{result}})
				}
			}
		}
		return nil
	}
}

func accept(*v1.PutEntryRequest) *v1.PipelinedResult {
	return &v1.PipelinedResult{Result: &v1.PipelinedResult_PutEntry{PutEntry: &v1.PutEntryResponse{Version: 2}}}
}

func reject(reason v1.ErrorReason, retry string) *v1.PipelinedResult {
	told, _ := status.New(codes.Aborted, "no").WithDetails(&errdetails.ErrorInfo{Domain: "kvorum", Reason: reason.String(),
		Metadata: map[string]string{"outcome": "not_executed", "retry": retry}})
	details, _ := proto.Marshal(told.Proto())
	return &v1.PipelinedResult{Result: &v1.PipelinedResult_Failure_{
		Failure: &v1.PipelinedResult_Failure{Code: int32(codes.Aborted), Details: details}}}
}

func answerGets(r *v1.GetEntriesRequest) (*v1.GetEntriesResponse, error) {
	response := &v1.GetEntriesResponse{}
	for _, name := range r.Names {
		result := &v1.GetEntriesResponse_Result{Entry: &v1.Entry{Key: name.Key, Version: 2, Value: []byte(r.Options.Consistency.String())}}
		if _, isReason := v1.ErrorReason_value[name.Key]; isReason {
			result = &v1.GetEntriesResponse_Result{Status: &v1.ItemStatus{Code: int32(codes.NotFound), Reason: name.Key}}
		} else if name.Key == "unread" {
			break
		}
		response.Results = append(response.Results, result)
	}
	return response, nil
}

func wantPut(ctx context.Context, t *testing.T, client *Client, key string, want int64) {
	t.Helper()
	if version, err := client.Put(ctx, key, nil); version != want {
		t.Errorf("put %.20s: version %d instead of %d, %v", key, version, want, err)
	}
}

func wantGet(ctx context.Context, t *testing.T, client *Client, key string, want int64) {
	t.Helper()
	if entry, err := client.Get(ctx, key); entry.Version != want {
		t.Errorf("get %.20s: version %d instead of %d, %v", key, entry.Version, want, err)
	}
}

func TestBatchingBeginsAtTheFourthOverlappingCall(t *testing.T) {
	s := &scripted{onPipeline: answerWrites(accept), onGetMany: answerGets}
	ctx, client := t.Context(), startScripted(t, s, Config{})
	for range minOverlappingCalls - 1 {
		wantPut(ctx, t, client, "a", 1)
		wantGet(ctx, t, client, "a", 1)
		go client.Put(ctx, "held", nil)
		go client.Get(ctx, "held")
		<-s.held
		<-s.held
	}
	wantPut(ctx, t, client, "a", 2)
	wantGet(ctx, t, client, "a", 2)
}

func TestSomeCallsAreNeverBatched(t *testing.T) {
	ctx, s := t.Context(), &scripted{onPipeline: answerWrites(accept), onGetMany: answerGets}
	for _, config := range []Config{{DisableBatching: true}, {DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor()}}} {
		client := busyClient(t, s, config)
		wantPut(ctx, t, client, "a", 1)
		wantGet(ctx, t, client, "a", 1)
	}
	client := busyClient(t, s, Config{})
	wantPut(ctx, t, client, strings.Repeat("k", maxBatchedBytes), 1)
	wantPut(metadata.AppendToOutgoingContext(ctx, "trace", "1"), t, client, "a", 1)
	stub := v1.NewEntryServiceClient(client)
	stub.Put(ctx, &v1.PutEntryRequest{}, grpc.Header(&metadata.MD{}))
	stub.Put(ctx, &v1.PutEntryRequest{Options: &v1.WriteOptions{Wait: v1.Wait_WAIT_APPLIED_BY_ALL}})
	stub.Get(ctx, &v1.GetEntryRequest{Options: &v1.ReadOptions{MinPosition: &v1.Position{}}})
	if s.batches.Load() != 0 {
		t.Error("a call was batched")
	}
}

func TestEachBatchedCallHasItsOwnResult(t *testing.T) {
	s := &scripted{onGetMany: answerGets, onPipeline: answerWrites(func(r *v1.PutEntryRequest) *v1.PipelinedResult {
		if r.Key == "wrong" {
			return reject(v1.ErrorReason_INVALID_UPDATE_VERSION, "read_again_first")
		}
		return accept(r)
	})}
	ctx, client := t.Context(), busyClient(t, s, Config{})
	var callers sync.WaitGroup
	for i := range 50 {
		callers.Go(func() {
			_, wrong := client.Put(ctx, "wrong", nil)
			_, badPut := client.Put(ctx, "\xff", nil)
			_, badGet := client.Get(ctx, "\xff")
			_, missing := client.Get(ctx, "UNKNOWN_KEY")
			if !errors.Is(wrong, ErrWrongVersion) || !errors.Is(missing, ErrUnknownKey) ||
				status.Code(badPut) != codes.InvalidArgument || status.Code(badGet) != codes.InvalidArgument {
				t.Error(wrong, missing, badPut, badGet)
			}
			wantPut(ctx, t, client, "a", 2)
			request := &v1.GetEntryRequest{Key: fmt.Sprint(i), Options: &v1.ReadOptions{Consistency: v1.Consistency(i % 3)}}
			response, err := v1.NewEntryServiceClient(client).Get(ctx, request)
			if entry := response.GetEntry(); entry.GetKey() != request.Key || string(entry.GetValue()) != request.Options.Consistency.String() {
				t.Error(request, response, err)
			}
		})
	}
	callers.Wait()
	wantGet(ctx, t, client, "unread", 1)
	wantGet(ctx, t, client, "INVALID_KEY", 1)
}

func TestCallsStayUnaryAfterARefusal(t *testing.T) {
	refusal := status.Error(codes.Unimplemented, "unknown method")
	for name, onPipeline := range map[string]func(writeStream) error{
		"no pipeline service": func(writeStream) error { return refusal },
		"a follower": answerWrites(func(*v1.PutEntryRequest) *v1.PipelinedResult {
			return reject(v1.ErrorReason_NOT_CONTROLLER, "other_node")
		}),
	} {
		s := &scripted{onPipeline: onPipeline, onGetMany: func(*v1.GetEntriesRequest) (*v1.GetEntriesResponse, error) { return nil, refusal }}
		client := busyClient(t, s, Config{})
		for range 3 {
			wantPut(t.Context(), t, client, "a", 1)
			wantGet(t.Context(), t, client, "a", 1)
			if s.lastPut.Load().Options.FirstAttemptAgeMs != nil {
				t.Error(name, "has made an outcome unknown")
			}
		}
		conn, _ := client.endpoints.pool.get(client.endpoints.preferred())
		if s.batches.Load() != 2 || conn.batcher.writes.enter() {
			t.Error(name, "was asked again")
		}
	}
}

func TestAnUnansweredWriteIsResentWithItsRequestID(t *testing.T) {
	for _, end := range []error{nil, status.Error(codes.Unavailable, "broken")} {
		var first atomic.Pointer[v1.PutEntryRequest]
		s := &scripted{onPipeline: func(stream writeStream) error {
			message, _ := stream.Recv()
			first.Store(message.Writes[0].GetPutEntry())
			return end
		}}
		wantPut(t.Context(), t, busyClient(t, s, Config{}), "a", 1)
		again := s.lastPut.Load().Options
		if again.RequestId == "" || again.RequestId != first.Load().Options.RequestId || (again.FirstAttemptAgeMs != nil) != (end != nil) {
			t.Error(end, first.Load(), again)
		}
	}
}

func TestCancellingASentWriteLeavesItsOutcomeUnknown(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	s := &scripted{onPipeline: answerWrites(func(r *v1.PutEntryRequest) *v1.PipelinedResult {
		if r.Key == "cancelled" {
			cancel()
			return nil
		}
		return accept(r)
	})}
	client := busyClient(t, s, Config{})
	if _, err := client.Put(ctx, "cancelled", nil); !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	wantPut(t.Context(), t, client, "a", 2)
}

func TestABatchedCallEndsWithTheClientAndWithItsTimeout(t *testing.T) {
	for _, want := range []error{ErrClosed, context.DeadlineExceeded} {
		arrived := make(chan struct{}, 1)
		client := busyClient(t, &scripted{onPipeline: answerWrites(func(r *v1.PutEntryRequest) *v1.PipelinedResult {
			if r.Key == "unanswered" {
				arrived <- struct{}{}
				return nil
			}
			return accept(r)
		})}, Config{})
		wantPut(t.Context(), t, client, "a", 2)
		if want == ErrClosed {
			go func() {
				<-arrived
				client.end(ErrClosed) // Close would also end the pipeline
			}()
		} else {
			client.config.Timeout = 20 * time.Millisecond
		}
		start := time.Now()
		if _, err := client.Put(t.Context(), "unanswered", nil); !errors.Is(err, want) || time.Since(start) >= defaultAttemptTimeout {
			t.Error(want, err, time.Since(start))
		}
	}
}

func TestATimeoutRetiresThePipelineAndAnIdleOneIsClosed(t *testing.T) {
	s, closed := &scripted{}, make(chan struct{})
	s.onPipeline = func(stream writeStream) error {
		if s.batches.Load() > 1 {
			defer close(closed)
			return answerWrites(accept)(stream)
		}
		stream.Send(&v1.WriteResponse{})
		<-stream.Context().Done()
		return nil
	}
	client := busyClient(t, s, Config{})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	// These writes keep the hung pipeline from being idle, until a new one answers.
	for ; ctx.Err() == nil; time.Sleep(pipelineIdleTime / 10) {
		go func() {
			if version, _ := client.Put(ctx, "a", nil); version == 2 {
				stop()
			}
		}()
	}
	<-closed
}

func TestAGetDoesNotJoinABatchThatWasSent(t *testing.T) {
	arrived, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	s := &scripted{}
	s.onGetMany = func(r *v1.GetEntriesRequest) (*v1.GetEntriesResponse, error) {
		if s.batches.Load() == 1 {
			close(arrived)
			<-release
			return nil, nil
		}
		return answerGets(r)
	}
	client := busyClient(t, s, Config{})
	go client.Get(t.Context(), "a")
	<-arrived
	wantGet(t.Context(), t, client, "a", 2)
}
