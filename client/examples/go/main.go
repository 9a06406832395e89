// A small broker that uses only gRPC and the generated stubs. It registers, sends heartbeats,
// follows and acknowledges the metadata, and shuts down gracefully.
//
// Run it with: ./generate.sh && go run . --id 7
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	v1 "kvorum/v1"
)

const (
	retryPause      = 50 * time.Millisecond
	shutdownTimeout = 10 * time.Second
)

// broker holds the state that the session (session.go) and the stream (stream.go) share.
type broker struct {
	id          int32
	until       string
	controllers []*grpc.ClientConn
	leader      atomic.Int32                // index of the controller that is assumed to lead
	epoch       atomic.Int64                // of the current registration
	generation  atomic.Uint64               // of the leader's last response
	position    atomic.Pointer[v1.Position] // everything below is applied; nil before a snapshot
	applied     chan struct{}               // signals that position has changed
	leaving     context.Context             // done once the shutdown has begun
	leave       context.CancelFunc
	isrChanges  atomic.Pointer[v1.AlterPartitionRequest] // computed from the newest metadata
}

func main() {
	id := flag.String("id", "", "the broker id (required)")
	endpoints := flag.String("endpoints", "localhost:7400", "the controllers, as host:port,host:port")
	tlsDirectory := flag.String("tls-directory", os.Getenv("KVORUM_TLS_DIRECTORY"),
		"a directory with tls.crt, tls.key and ca.crt; plaintext if empty")
	until := flag.String("until", "", "shut down when this entry exists")
	flag.Parse()
	number, err := strconv.ParseInt(*id, 10, 32)
	if err != nil || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	b := &broker{id: int32(number), until: *until, applied: make(chan struct{}, 1)}
	b.leaving, b.leave = signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	if b.controllers, err = connect(*endpoints, *tlsDirectory); err == nil {
		err = b.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, strings.TrimSpace(errorInfo(err).GetReason()+" "+err.Error()))
		os.Exit(1)
	}
}

func (b *broker) run() error {
	if err := b.register(b.leaving); err != nil {
		if b.leaving.Err() != nil {
			return nil
		}
		return err
	}
	ended := make(chan error, 3)
	go b.acknowledge()
	go b.maintainIsrs()
	go func() { ended <- b.sendHeartbeats() }()
	go func() { ended <- b.follow() }()
	go func() {
		<-b.leaving.Done()
		time.Sleep(shutdownTimeout)
		ended <- errors.New("no controller confirmed the shutdown")
	}()
	return <-ended
}

func connect(endpoints, tlsDirectory string) ([]*grpc.ClientConn, error) {
	security, err := loadCredentials(tlsDirectory)
	if err != nil {
		return nil, err
	}
	// By default gRPC waits up to two minutes before it reconnects to a restarted controller.
	reconnect := grpc.ConnectParams{MinConnectTimeout: callTimeout, Backoff: backoff.Config{
		BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 500 * time.Millisecond}}
	var connections []*grpc.ClientConn
	for _, endpoint := range strings.Split(endpoints, ",") {
		connection, err := grpc.NewClient(strings.TrimSpace(endpoint), grpc.WithTransportCredentials(security),
			grpc.WithConnectParams(reconnect), grpc.WithNoProxy(), grpc.WithDisableServiceConfig(),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(16<<20)))
		if err != nil {
			return nil, err
		}
		connections = append(connections, connection)
	}
	return connections, nil
}

func loadCredentials(directory string) (credentials.TransportCredentials, error) {
	if directory == "" {
		return insecure.NewCredentials(), nil
	}
	own, err := tls.LoadX509KeyPair(filepath.Join(directory, "tls.crt"), filepath.Join(directory, "tls.key"))
	if err != nil {
		return nil, err
	}
	pem, err := os.ReadFile(filepath.Join(directory, "ca.crt"))
	if err != nil {
		return nil, err
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("ca.crt in %s contains no PEM certificate", directory)
	}
	return credentials.NewTLS(&tls.Config{Certificates: []tls.Certificate{own}, RootCAs: authorities}), nil
}

// errorInfo returns the controller's details of an error, or nil for a transport error.
func errorInfo(err error) *errdetails.ErrorInfo {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return info
		}
	}
	return nil
}

// isFinal reports whether a controller has said that repeating the request cannot help.
func isFinal(err error) bool {
	return errorInfo(err).GetMetadata()["retry"] == "no"
}
