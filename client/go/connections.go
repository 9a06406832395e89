package kvorum

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
)

const (
	// After this time, a call tries the next controller. The connection attempt continues.
	connectWait      = 300 * time.Millisecond
	maxResponseBytes = 16 << 20
	// The calls on a connection with an old certificate have this much time to finish.
	retirementDelay = 30 * time.Second
	// Calls with very short deadlines must not cause a storm of new connections.
	minConnectionAge = time.Second
)

// connections has one current connection for each address.
type connections struct {
	config Config
	life   context.Context
	close  context.CancelFunc

	mu        sync.Mutex
	loader    *tlsLoader // nil without TLS
	security  credentials.TransportCredentials
	byAddress map[string]*connection
	// current ends the connections that use security, including those that were replaced.
	current      context.Context
	closeCurrent context.CancelFunc
}

func newConnections(config Config) (*connections, error) {
	c := &connections{config: config, security: insecure.NewCredentials(), byAddress: map[string]*connection{}}
	if config.TLS != nil {
		c.loader = &tlsLoader{files: *config.TLS}
		var err error
		if c.security, err = c.loader.loadIfChanged(); err != nil {
			return nil, err
		}
	}
	c.life, c.close = context.WithCancel(context.Background())
	c.current, c.closeCurrent = context.WithCancel(c.life)
	return c, nil
}

// connect returns an established connection, so that a controller that is down leaves no write's
// outcome unknown.
func (c *connections) connect(ctx context.Context, address string) (*connection, *Error) {
	conn, err := c.get(address)
	if err != nil {
		return conn, &Error{Code: codes.InvalidArgument, Message: err.Error(), cause: err}
	}
	if conn.GetState() != connectivity.Ready {
		ctx, cancel := context.WithTimeout(ctx, connectWait)
		defer cancel()
		// Unlike the connection's state, a call tells why the connection has failed.
		_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
		if conn.GetState() != connectivity.Ready {
			conn.outage.note(err)
			return conn, &Error{Code: codes.Unavailable, isRetriable: true,
				Message: fmt.Sprintf("no connection to %s: %s", address, status.Convert(err).Message())}
		}
	}
	conn.outage.note(nil)
	return conn, nil
}

// ready returns the connection to address, and whether it can be used without connect.
func (c *connections) ready(address string) (*connection, bool) {
	conn, err := c.get(address)
	if err != nil || conn.GetState() != connectivity.Ready {
		return conn, false
	}
	conn.outage.note(nil)
	return conn, true
}

func (c *connections) get(address string) (*connection, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		return nil, ErrClosed
	}
	if c.loader != nil {
		// The files are replaced one at a time, so an error is usually temporary.
		if renewed, _ := c.loader.loadIfChanged(); renewed != nil {
			c.security = renewed
			time.AfterFunc(retirementDelay, c.closeCurrent)
			c.current, c.closeCurrent = context.WithCancel(c.life)
			clear(c.byAddress)
		}
	}
	if known, ok := c.byAddress[address]; ok {
		return known, nil
	}
	return c.open(address, &gates{})
}

// replace gives later calls a new connection after a call on old has timed out. A NAT may have
// dropped old, or it may have as many calls as a proxy allows. Its open calls continue.
func (c *connections) replace(old *connection) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byAddress[old.address] != old || time.Since(old.opened) < minConnectionAge {
		return
	}
	if _, err := c.open(old.address, old.batcher.gates); err == nil {
		old.closeWhenUnused()
	}
}

// open requires c.mu.
func (c *connections) open(address string, shared *gates) (*connection, error) {
	// With this scheme, each connection attempt resolves the name again.
	conn, err := grpc.NewClient("passthrough:///"+strings.ReplaceAll(address, "%", "%25"), c.dialOptions()...)
	if err != nil {
		return nil, err
	}
	life, retire := context.WithCancel(c.current)
	context.AfterFunc(life, func() { conn.Close() })
	outage := newOutageLog(c.config.Logger, "connect to a controller", "address", address)
	opened := &connection{ClientConn: conn, address: address, opened: time.Now(), outage: outage, retire: retire}
	opened.batcher = &batcher{conn: opened, gates: shared, getQueues: map[getOptions]*getQueue{}}
	c.byAddress[address] = opened
	return opened, nil
}

// windowBytes is the size of the flow control windows, and the largest size that gRPC would choose.
// With a fixed size, gRPC does not send a ping after each message to measure the bandwidth.
const windowBytes = 16 << 20

func (c *connections) dialOptions() []grpc.DialOption {
	return append([]grpc.DialOption{
		grpc.WithTransportCredentials(c.security),
		grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxResponseBytes)),
		grpc.WithStaticStreamWindowSize(windowBytes),
		grpc.WithStaticConnWindowSize(windowBytes),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay: 20 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: 500 * time.Millisecond},
			MinConnectTimeout: 5 * time.Second,
		}),
	}, c.config.DialOptions...)
}

// retain closes the connections to all other addresses.
func (c *connections) retain(addresses []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for address, conn := range c.byAddress {
		if !slices.Contains(addresses, address) {
			conn.retire()
			delete(c.byAddress, address)
		}
	}
}
