package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"time"

	"google.golang.org/genproto/googleapis/api/annotations"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// caller is one goroutine of a load. It sends etcd's requests on the connections of etcd's client, or as JSON.
type caller struct {
	*trial
	index   int
	isJSON  bool
	started time.Time
}

// startClock leaves the work so far out of the current call's time.
func (c *caller) startClock() { c.started = time.Now() }

type method struct {
	grpcPath, jsonPath string
	response           protoreflect.MessageType
}

// methodKey identifies a method. Only Range and Leader share their requests with a stream.
type methodKey struct {
	request  protoreflect.FullName
	isStream bool
}

var methods = map[methodKey]method{}

func init() {
	protoregistry.GlobalFiles.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			all := file.Services().Get(i).Methods()
			for j := range all.Len() {
				m := all.Get(j)
				rule, _ := proto.GetExtension(m.Options(), annotations.E_Http).(*annotations.HttpRule)
				response, _ := protoregistry.GlobalTypes.FindMessageByName(m.Output().FullName())
				methods[methodKey{m.Input().FullName(), m.IsStreamingServer()}] =
					method{fmt.Sprintf("/%s/%s", m.Parent().FullName(), m.Name()), rule.GetPost(), response}
			}
		}
		return true
	})
}

var lenientJSON = protojson.UnmarshalOptions{DiscardUnknown: true}

func (c *caller) withToken(ctx context.Context) context.Context {
	if c.token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, "token", c.token)
}

// post sends a JSON request to a random member.
func (c *caller) post(ctx context.Context, m method, request proto.Message) io.ReadCloser {
	body := must(protojson.Marshal(request))(c)
	endpoints := c.client.Endpoints()
	message := must(http.NewRequestWithContext(ctx, "POST", endpoints[rand.IntN(len(endpoints))]+m.jsonPath, bytes.NewReader(body)))(c)
	if c.token != "" {
		message.Header.Set("Authorization", c.token)
	}
	response := must(c.web.RoundTrip(message))(c)
	if response.StatusCode != http.StatusOK {
		c.Fatalf("%s: %s: %s", m.jsonPath, response.Status, must(io.ReadAll(response.Body))(c))
	}
	return response.Body
}

// ask makes a call that must succeed, and returns its response.
func ask[Response proto.Message](c *caller, request proto.Message) Response {
	m := methods[methodKey{proto.MessageName(request), false}]
	response := m.response.New().Interface()
	if c.isJSON {
		body := c.post(c.ctx, m, request)
		defer body.Close()
		cluster.Must(c, lenientJSON.Unmarshal(must(io.ReadAll(body))(c), response))
	} else if err := c.client.ActiveConnection().Invoke(c.withToken(c.ctx), m.grpcPath, request, response, anySize); err != nil {
		c.Fatalf("%s: %v", m.grpcPath, err)
	}
	return response.(Response)
}

var anySize = grpc.MaxCallRecvMsgSize(1 << 30)

// send is like ask for each request, but does not parse JSON, which would take longer than the server does.
func (c *caller) send(requests ...proto.Message) {
	for _, request := range requests {
		if !c.isJSON {
			ask[proto.Message](c, request)
			continue
		}
		body := c.post(c.ctx, methods[methodKey{proto.MessageName(request), false}], request)
		must(io.Copy(io.Discard, body))(c)
		body.Close()
	}
}

// stream is a call with many responses.
type stream struct {
	*caller
	method method
	grpc   grpc.ClientStream
	lines  *bufio.Reader
	close  context.CancelFunc
}

// open sends the requests on a new stream. As JSON, there can be only one.
func (c *caller) open(requests ...proto.Message) *stream {
	ctx, cancel := context.WithCancel(c.ctx)
	s := &stream{caller: c, method: methods[methodKey{proto.MessageName(requests[0]), true}], close: cancel}
	if c.isJSON {
		s.lines = bufio.NewReaderSize(c.post(ctx, s.method, requests[0]), 64<<10)
		return s
	}
	both := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	s.grpc = must(c.client.ActiveConnection().NewStream(c.withToken(ctx), both, s.method.grpcPath, anySize))(c)
	for _, request := range requests {
		cluster.Must(c, s.grpc.SendMsg(request))
	}
	cluster.Must(c, s.grpc.CloseSend())
	return s
}

// next returns the next response.
func (s *stream) next() proto.Message {
	response := s.method.response.New().Interface()
	if !s.isJSON {
		cluster.Must(s, s.grpc.RecvMsg(response))
		return response
	}
	line := bytes.TrimSpace(must(s.lines.ReadBytes('\n'))(s))
	result, isResult := bytes.CutPrefix(line, []byte(`{"result":`))
	if !isResult {
		s.Fatalf("%s: %s", s.method.jsonPath, line)
	}
	cluster.Must(s, lenientJSON.Unmarshal(result[:len(result)-1], response))
	return response
}

// drain reads a stream that ends by itself.
func (s *stream) drain() {
	defer s.close()
	if s.isJSON {
		s.next() // because an error also has the status 200
		must(io.Copy(io.Discard, s.lines))(s)
		return
	}
	var err error
	for err == nil {
		err = s.grpc.RecvMsg(s.method.response.New().Interface())
	}
	if err != io.EOF {
		s.Fatalf("%s: %v", s.method.grpcPath, err)
	}
}

func must[T any](value T, err error) func(cluster.TB) T {
	return func(t cluster.TB) T {
		cluster.Must(t, err)
		return value
	}
}
