package kvorum

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestEndpointsAreNormalized(t *testing.T) {
	got, err := parseEndpoints("\"a, [::1]:9,,a:7400\"\r\n")
	if !slices.Equal(got, []string{"a:7400", "[::1]:9"}) {
		t.Fatal(got, err)
	}
}

func TestABadConfigIsRefused(t *testing.T) {
	for _, config := range []Config{{Endpoints: ","}, {Endpoints: "a:65536"}, {Endpoints: "http://a"},
		{Endpoints: "a\x1b"}, {Timeout: -1}, {TLS: &TLSFiles{}}, {TLS: &TLSFiles{Dir: t.TempDir()}}} {
		if _, err := New(config); err == nil || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("%+v: %v", config, err)
		}
	}
}

func TestARequestThatCannotBeSentIsNotRetried(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	go server.Serve(listener)
	defer server.Stop()
	client, err := New(Config{Endpoints: listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, key := range []string{"\xff", strings.Repeat("k", maxRequestBytes)} {
		_, err := client.Put(t.Context(), key, nil)
		if status.Code(err) != codes.InvalidArgument || errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("a key of %d bytes: %v", len(key), err)
		}
	}
}

// slowClient returns a client whose connections are established only after the channel is closed.
func slowClient(t *testing.T, timeout time.Duration) (*Client, chan struct{}) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, isReachable := grpc.NewServer(), make(chan struct{})
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	dial := grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		select {
		case <-isReachable:
			return net.Dial("tcp", address)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	client, err := New(Config{Endpoints: listener.Addr().String(), Timeout: timeout, DialOptions: []grpc.DialOption{dial}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client, isReachable
}

func TestAStreamWaitsForASlowConnectionUntilItsDeadline(t *testing.T) {
	client, isReachable := slowClient(t, time.Millisecond)
	time.AfterFunc(2*connectWait, func() { close(isReachable) })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stream, err := client.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/missing/Method")
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.RecvMsg(nil); status.Code(err) != codes.Unimplemented {
		t.Fatal("the server did not answer:", err)
	}
}

func TestAStreamWithoutADeadlineWaitsUntilTheTimeoutOrClose(t *testing.T) {
	for cause, timeout := range map[error]time.Duration{context.DeadlineExceeded: time.Millisecond, ErrClosed: time.Hour} {
		client, _ := slowClient(t, timeout)
		if cause == ErrClosed {
			time.AfterFunc(time.Millisecond, client.Close)
		}
		if _, err := client.NewStream(t.Context(), &grpc.StreamDesc{}, "/missing/Method"); !errors.Is(err, cause) {
			t.Errorf("expected %v: %v", cause, err)
		}
	}
}
