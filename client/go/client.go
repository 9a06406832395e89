// Package kvorum is the Go client of Kvorum. It has entries, watches, sessions and locks. It follows
// the metadata, runs the brokers of replicated topics, and serves and routes the partitions of
// exclusive topics. A [Client] is also the connection for the generated stubs in kvorumv1.
//
// All types except [Transaction] are safe for concurrent use.
package kvorum

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

//go:generate ./generate.sh

// Config describes how to reach a cluster. The zero value connects to localhost in plaintext.
type Config struct {
	// Endpoints has up to 64 addresses, as "host:port,host:port". The default port is 7400.
	// The address of one controller or proxy is enough.
	Endpoints string
	// TLS turns on mutual TLS.
	TLS *TLSFiles
	// ClusterID is added to requests, so that another cluster refuses them.
	ClusterID string
	// Timeout limits a call whose context has no deadline. The default is 10 s.
	Timeout time.Duration
	// Logger receives the failures that the client retries. The default is [slog.Default].
	Logger *slog.Logger
	// DialOptions take precedence over the client's own options.
	// They can contain interceptors, so they turn off batching.
	DialOptions []grpc.DialOption
	// DisableBatching gives each put, delete, commit and get a gRPC call of its own. By default,
	// the client combines them while four or more overlap.
	DisableBatching bool
}

// ConfigFromEnvironment returns a Config with the endpoints in KVORUM_ENDPOINTS, and with mutual TLS
// if KVORUM_TLS_DIRECTORY names a directory. A variable that is unset or empty leaves the default.
func ConfigFromEnvironment() Config {
	config := Config{Endpoints: os.Getenv("KVORUM_ENDPOINTS")}
	if dir := os.Getenv("KVORUM_TLS_DIRECTORY"); dir != "" {
		config.TLS = &TLSFiles{Dir: dir}
	}
	return config
}

// Client finds the leader, follows leader changes, and retries calls when that is safe.
type Client struct {
	// Entries are those of the default namespace.
	Entries

	config    Config
	endpoints *endpoints
	worked    sync.Map // the methods that a controller has served
	life      context.Context
	end       context.CancelCauseFunc

	lastPosition atomic.Pointer[v1.Position] // the newest that a response has reflected

	mu       sync.Mutex // orders additions to sessions before the end of life
	sessions sync.WaitGroup
}

var _ grpc.ClientConnInterface = (*Client)(nil)

// New checks config and returns a client, which connects at its first call.
func New(config Config) (*Client, error) {
	if config.Timeout < 0 {
		return nil, invalidArgument("the timeout %v is negative", config.Timeout)
	}
	config.Timeout = cmp.Or(config.Timeout, 10*time.Second)
	config.Logger = cmp.Or(config.Logger, slog.Default())
	configured, err := parseEndpoints(cmp.Or(config.Endpoints, "localhost"))
	if err != nil {
		return nil, err
	}
	pool, err := newConnections(config)
	if err != nil {
		return nil, err
	}
	c := &Client{config: config, endpoints: newEndpoints(configured, pool)}
	c.Entries = c.Namespace("")
	c.life, c.end = context.WithCancelCause(context.Background())
	return c, nil
}

// Close ends all calls with [ErrClosed], reports open sessions and locks as lost, and releases
// them. Let [Node.Serve] return first, or its partitions have no owner until its lease ends.
func (c *Client) Close() {
	c.mu.Lock()
	c.end(ErrClosed)
	c.mu.Unlock()
	c.sessions.Wait()
	c.endpoints.pool.close()
}

// NewStream opens a stream at a reachable controller, preferably the last one that served a call.
// It waits for one until the deadline of ctx, or else for the client's timeout. It does not resume
// the stream after a failure.
func (c *Client) NewStream(ctx context.Context, description *grpc.StreamDesc, method string,
	options ...grpc.CallOption) (grpc.ClientStream, error) {
	wait, cancel := untilEither(ctx, c.life)
	defer cancel()
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		wait, cancel = context.WithTimeout(wait, c.config.Timeout)
		defer cancel()
	}
	for attempts := 0; ; attempts++ {
		address := c.endpoints.preferred()
		conn, failure := c.endpoints.pool.connect(wait, address)
		if failure == nil {
			return conn.NewStream(ctx, description, method, options...)
		}
		if classify(failure) != transient {
			return nil, failure
		}
		c.endpoints.avoid(address, "")
		if !sleep(wait, retryPause(attempts/len(c.endpoints.all()), 250*time.Millisecond)) {
			failure.cause = context.Cause(wait)
			return nil, failure
		}
	}
}

// untilEither returns a child of ctx that also ends with other.
func untilEither(ctx, other context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if other.Err() != nil {
		cancel(context.Cause(other))
	}
	stop := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
