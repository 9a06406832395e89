package kvorum

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

var plaintext = grpc.WithTransportCredentials(insecure.NewCredentials())

// ownerServer accepts the keys of one of two partitions.
type ownerServer struct {
	grpc_health_v1.UnimplementedHealthServer
	partition int32
	calls     atomic.Int32
}

func (s *ownerServer) Check(_ context.Context, request *grpc_health_v1.HealthCheckRequest) (
	*grpc_health_v1.HealthCheckResponse, error) {
	switch {
	case request.Service == "flaky" && s.calls.Add(1) == 1:
		return nil, status.Error(codes.Unavailable, "try again")
	case PartitionFor(request.Service, 2) != s.partition:
		return nil, errors.New("not the owner")
	}
	return &grpc_health_v1.HealthCheckResponse{}, nil
}

// startOwners returns a router for two servers on loopback, which it addresses as host.
func startOwners(t *testing.T, host string, options ...grpc.ServerOption) *Router {
	router := &Router{life: t.Context(), leaders: map[int32]int32{}, addresses: map[int32]string{}}
	for id := range int32(2) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer(options...)
		grpc_health_v1.RegisterHealthServer(server, &ownerServer{partition: id})
		go server.Serve(listener)
		t.Cleanup(server.Stop)
		router.leaders[id], router.addresses[id] = id, fmt.Sprint(host, ":", listener.Addr().(*net.TCPAddr).Port)
	}
	return router
}

// callKeys calls keys of both partitions, and returns a function that calls further keys.
func callKeys(t *testing.T, router *Router, options ...grpc.DialOption) func(key string) error {
	t.Helper()
	conn, err := router.NewConn(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	call := func(key string) error {
		_, err := grpc_health_v1.NewHealthClient(conn).Check(WithKey(ctx, key), &grpc_health_v1.HealthCheckRequest{Service: key})
		return err
	}
	for _, key := range "abcdefgh" {
		if err := call(string(key)); err != nil {
			t.Fatal(err)
		}
	}
	return call
}

func TestRoutingKeepsTheCallersRetryPolicy(t *testing.T) {
	call := callKeys(t, startOwners(t, "127.0.0.1"), plaintext, grpc.WithDefaultServiceConfig(`{
		"loadBalancingConfig": [{"round_robin": {}}],
		"methodConfig": [{"name": [{}], "retryPolicy": {"maxAttempts": 2, "initialBackoff": "0.001s",
			"maxBackoff": "0.001s", "backoffMultiplier": 1, "retryableStatusCodes": ["UNAVAILABLE"]}}]}`))
	if err := call("flaky"); err != nil {
		t.Fatal(err)
	}
}

func TestRoutingKeepsTheCallersTimeoutAndWaitsForAnOwner(t *testing.T) {
	router := &Router{life: t.Context()}
	conn, err := router.NewConn(plaintext, grpc.WithDefaultServiceConfig(`{"methodConfig": [{"name": [{}], "timeout": "0.05s"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(WithKey(t.Context(), "a"))
	time.AfterFunc(30*time.Second, cancel) // a deadline would look like the timeout above
	if _, err = grpc_health_v1.NewHealthClient(conn).Check(ctx, nil); status.Code(err) != codes.DeadlineExceeded {
		t.Fatal(err)
	}
}

// TestMain sets HTTPS_PROXY. Go exempts loopback addresses from it, but not 0.0.0.0, which reaches them too.
func TestRoutingIgnoresTheProxyOfTheEnvironment(t *testing.T) {
	callKeys(t, startOwners(t, "0.0.0.0"), plaintext)
}

func TestRoutingVerifiesTheServerNameOrElseTheOwnersHost(t *testing.T) {
	issuer := httptest.NewTLSServer(nil) // its certificate is for example.com and 127.0.0.1
	defer issuer.Close()
	roots := x509.NewCertPool()
	roots.AddCert(issuer.Certificate())
	identity := grpc.Creds(credentials.NewServerTLSFromCert(&issuer.TLS.Certificates[0]))
	for host, name := range map[string]string{"localhost": "example.com", "127.0.0.1": ""} {
		callKeys(t, startOwners(t, host, identity),
			grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots, ServerName: name})))
	}
}
