package etcd_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// wire is an encoding and a transport.
type wire string

const (
	overGRPC  wire = "gRPC"
	overJSON  wire = "JSON"
	overJSON2 wire = "JSON on HTTP/2" // etcd gets HTTP/1.1 instead, because it lacks this without TLS
)

type method struct {
	name     string
	path     string // for JSON; empty if there is none
	response proto.Message
	streams  bool
}

var (
	rangeMethod       = method{"etcdserverpb.KV/Range", "kv/range", &pb.RangeResponse{}, false}
	rangeStreamMethod = method{"etcdserverpb.KV/RangeStream", "", &pb.RangeStreamResponse{}, true}
	putMethod         = method{"etcdserverpb.KV/Put", "kv/put", &pb.PutResponse{}, false}
	deleteMethod      = method{"etcdserverpb.KV/DeleteRange", "kv/deleterange", &pb.DeleteRangeResponse{}, false}
	txnMethod         = method{"etcdserverpb.KV/Txn", "kv/txn", &pb.TxnResponse{}, false}
	compactMethod     = method{"etcdserverpb.KV/Compact", "kv/compaction", &pb.CompactionResponse{}, false}
	watchMethod       = method{"etcdserverpb.Watch/Watch", "watch", &pb.WatchResponse{}, true}
	grantMethod       = method{"etcdserverpb.Lease/LeaseGrant", "lease/grant", &pb.LeaseGrantResponse{}, false}
	revokeMethod      = method{"etcdserverpb.Lease/LeaseRevoke", "kv/lease/revoke", &pb.LeaseRevokeResponse{}, false}
	keepAliveMethod   = method{"etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", &pb.LeaseKeepAliveResponse{}, true}
	timeToLiveMethod  = method{"etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive", &pb.LeaseTimeToLiveResponse{}, false}
	leasesMethod      = method{"etcdserverpb.Lease/LeaseLeases", "lease/leases", &pb.LeaseLeasesResponse{}, false}
	alarmMethod       = method{"etcdserverpb.Maintenance/Alarm", "maintenance/alarm", &pb.AlarmResponse{}, false}
	authStatusMethod  = method{"etcdserverpb.Auth/AuthStatus", "auth/status", &pb.AuthStatusResponse{}, false}
	loginMethod       = method{"etcdserverpb.Auth/Authenticate", "auth/authenticate", &pb.AuthenticateResponse{}, false}
	lockMethod        = method{"v3lockpb.Lock/Lock", "lock/lock", &v3lockpb.LockResponse{}, false}
	unlockMethod      = method{"v3lockpb.Lock/Unlock", "lock/unlock", &v3lockpb.UnlockResponse{}, false}
	campaignMethod    = method{"v3electionpb.Election/Campaign", "election/campaign", &v3electionpb.CampaignResponse{}, false}
	proclaimMethod    = method{"v3electionpb.Election/Proclaim", "election/proclaim", &v3electionpb.ProclaimResponse{}, false}
	leaderMethod      = method{"v3electionpb.Election/Leader", "election/leader", &v3electionpb.LeaderResponse{}, false}
	observeMethod     = method{"v3electionpb.Election/Observe", "election/observe", &v3electionpb.LeaderResponse{}, true}
	resignMethod      = method{"v3electionpb.Election/Resign", "election/resign", &v3electionpb.ResignResponse{}, false}
)

// answer is one response or the error that ended a call.
type answer struct {
	message proto.Message
	err     string
}

func (a answer) String() string {
	if a.message == nil {
		return "error " + a.err
	}
	return brief(a.message)
}

func brief(value any) string {
	text := fmt.Sprint(value)
	if len(text) > 1500 {
		return fmt.Sprintf("%s ... (%d bytes)", text[:1500], len(text))
	}
	return text
}

// visit calls f for a message and for all messages inside it.
func visit(message protoreflect.Message, f func(protoreflect.Message)) {
	f(message)
	for field, value := range message.Range {
		if field.Message() != nil && field.IsList() {
			for i := range value.List().Len() {
				visit(value.List().Get(i).Message(), f)
			}
		} else if field.Message() != nil {
			visit(value.Message(), f)
		}
	}
}

// endpoint calls one member without etcd's client, which would hide errors and fields.
type endpoint struct {
	url        string
	connection *grpc.ClientConn
	http       map[wire]*http.Client
}

func dial(t *testing.T, m *cluster.Member, isEtcd bool) *endpoint {
	connection := ok(grpc.NewClient("passthrough:///"+m.Address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(1<<30))))(t)
	var second http.Protocols
	second.SetHTTP1(isEtcd)
	second.SetUnencryptedHTTP2(!isEtcd)
	t.Cleanup(func() { connection.Close() })
	return &endpoint{m.URL(), connection, map[wire]*http.Client{
		overJSON: {Transport: &http.Transport{}}, overJSON2: {Transport: &http.Transport{Protocols: &second}}}}
}

// start sends the requests and half-closes the call. The channel closes when the call has ended.
func (e *endpoint) start(ctx context.Context, over wire, m method, requests ...proto.Message) <-chan answer {
	if over == overGRPC || m.path == "" {
		stream, answers := e.open(ctx, m)
		if stream != nil {
			for _, request := range requests {
				stream.SendMsg(request)
			}
			stream.CloseSend()
		}
		return answers
	}
	var body bytes.Buffer
	for _, request := range requests {
		text, _ := protojson.MarshalOptions{UseProtoNames: over == overJSON, UseEnumNumbers: over == overJSON2}.Marshal(request)
		body.Write(text)
	}
	answers := make(chan answer, 64)
	go func() {
		defer close(answers)
		if err := e.post(ctx, over, m, &body, answers); err != nil {
			deliver(ctx, answers, answer{err: err.Error()})
		}
	}()
	return answers
}

// withToken adds a token to the calls of a context, unless it is empty.
func withToken(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "token", token)
}

func deliver(ctx context.Context, answers chan<- answer, a answer) {
	select {
	case answers <- a:
	case <-ctx.Done():
	}
}

// open starts a gRPC call. The stream is nil if that fails.
func (e *endpoint) open(ctx context.Context, m method) (grpc.ClientStream, <-chan answer) {
	answers := make(chan answer, 64)
	stream, err := e.connection.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/"+m.name)
	go func() {
		defer close(answers)
		for err == nil {
			response := m.response.ProtoReflect().New().Interface()
			if err = stream.RecvMsg(response); err == nil {
				deliver(ctx, answers, answer{message: response})
			}
		}
		if err != io.EOF {
			deliver(ctx, answers, answer{err: fmt.Sprint(status.Code(err), ": ", status.Convert(err).Message())})
		}
	}()
	return stream, answers
}

func (e *endpoint) post(ctx context.Context, over wire, m method, body io.Reader, answers chan<- answer) error {
	request, _ := http.NewRequestWithContext(ctx, "POST", e.url+"/v3/"+m.path, body)
	if sent, _ := metadata.FromOutgoingContext(ctx); len(sent["token"]) > 0 {
		request.Header.Set("Authorization", sent["token"][0])
	}
	response, err := e.http[over].Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if kind := response.Header.Get("Content-Type"); !strings.HasPrefix(kind, "application/json") {
		return fmt.Errorf("%s with the content type %q", response.Status, kind)
	}
	for decoder := json.NewDecoder(response.Body); ; {
		var object map[string]any
		if err := decoder.Decode(&object); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if m.streams && object["result"] != nil {
			object = object["result"].(map[string]any)
		} else if m.streams || response.StatusCode != http.StatusOK {
			return fmt.Errorf("HTTP %d: %v", response.StatusCode, withoutOlderFields(object))
		}
		message, err := fromJSON(object, m.response)
		if err != nil {
			return err
		}
		deliver(ctx, answers, answer{message: message})
	}
}

// fromJSON accepts only etcd's form of JSON, although protobuf's parser would accept other names and types.
func fromJSON(object map[string]any, like proto.Message) (proto.Message, error) {
	message := like.ProtoReflect().New().Interface()
	text, _ := json.Marshal(object)
	if err := protojson.Unmarshal(text, message); err != nil {
		return nil, err
	}
	var canonical map[string]any
	again, _ := protojson.MarshalOptions{UseProtoNames: true}.Marshal(message)
	if json.Unmarshal(again, &canonical); !reflect.DeepEqual(object, canonical) {
		return nil, fmt.Errorf("JSON is not in etcd's form: %s", brief(string(text)))
	}
	return message, nil
}

func collect(answers <-chan answer) (all []answer) {
	for a := range answers {
		all = append(all, a)
	}
	return all
}
