package kvorum

import (
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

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
