package kvorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

const (
	// refusedTrailer marks a call that was not executed. A detail of the status would not be safe,
	// because a method that has done some work can return the error of a call that it has made.
	refusedTrailer = "kvorum-refused"
	// maxRefusalPause limits the wait for a new owner, whose route appears before it has opened the shard.
	maxRefusalPause = 50 * time.Millisecond
)

type admittedShard struct{} // in a request's context

// KeyFunc returns the key of a gRPC request, or false if it has none, like a health check.
// Give the same function to [Router.UnaryInterceptor] and [Node.UnaryInterceptor].
type KeyFunc func(request any) (key string, hasKey bool)

// UnaryInterceptor returns an interceptor for a connection from [Router.NewConn]. It sends each call
// to the owner of its request's key. If keyOf is nil or finds no key, the call needs [WithKey].
//
// If [Node.UnaryInterceptor] refuses a call, it is repeated as soon as a route changes, or after a
// short pause, until its context ends. No other failure is retried, so a call is executed at most once.
func (r *Router) UnaryInterceptor(keyOf KeyFunc) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		if keyOf != nil {
			if key, hasKey := keyOf(request); hasKey {
				ctx = WithKey(ctx, key)
			}
		}
		for refusals := 0; ; refusals++ {
			var trailer metadata.MD
			err := invoke(ctx, method, request, reply, conn, append(slices.Clip(options), grpc.Trailer(&trailer))...)
			if err == nil || len(trailer[refusedTrailer]) == 0 {
				return err
			}
			if r.awaitChange(ctx, retryPause(refusals, maxRefusalPause)); ctx.Err() != nil {
				return status.FromContextError(fmt.Errorf("%w; the last attempt: %v", ctx.Err(), err)).Err()
			}
		}
	}
}

func (r *Router) awaitChange(ctx context.Context, limit time.Duration) {
	changed := make(wakeup, 1)
	r.listeners.Store(changed, nil)
	defer r.listeners.Delete(changed)
	select {
	case <-changed:
	case <-ctx.Done():
	case <-time.After(limit):
	}
}

// UnaryInterceptor returns an interceptor for a gRPC server, which runs each call that has a key
// under [Node.Admit]. The method gets its shard from [ShardFromContext]. If this node does not serve
// the key, the call fails with Unavailable and the trailer "kvorum-refused".
func (n *Node) UnaryInterceptor(topic string, keyOf KeyFunc) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		key, hasKey := keyOf(request)
		if !hasKey {
			return handler(ctx, request)
		}
		admitted, done, isServed := n.Admit(ctx, topic, key)
		if !isServed {
			_ = grpc.SetTrailer(ctx, metadata.Pairs(refusedTrailer, "true")) // fails only if the call has ended
			return nil, status.Errorf(codes.Unavailable, "kvorum: the node at %s does not serve the key", n.config.Address)
		}
		defer done()
		return handler(admitted, request)
	}
}

// Admit begins a request if this node serves key, and adds 1 to the shard's load. Use it for HTTP
// and for streams. The shard is not released before done is called, which must happen exactly once.
//
// The returned context holds the shard. It ends at once if the shard is lost, and after half a lease
// if the shard is moving. The request must then end promptly, because it delays the [Handler].
func (n *Node) Admit(ctx context.Context, topic, key string) (admitted context.Context, done func(), isServed bool) {
	n.table.mu.RLock()
	s := n.table.findOpenFor(topic, key)
	if s != nil {
		s.requests.Add(1)
	}
	n.table.mu.RUnlock()
	if s == nil {
		return nil, nil, false
	}
	s.AddLoad(1)
	admitted, cancel := untilEither(context.WithValue(ctx, admittedShard{}, s), s.requestsLife)
	return admitted, func() {
		cancel()
		s.requests.Done()
	}, true
}

// ShardFromContext returns the shard of a request that [Node.Admit] or [Node.UnaryInterceptor] has
// admitted, or else nil.
func ShardFromContext(ctx context.Context) *Shard {
	s, _ := ctx.Value(admittedShard{}).(*Shard)
	return s
}

// drain stops the admission of requests, and waits for those in progress.
func (s *Shard) drain() {
	s.table.mu.Lock()
	s.isDraining = true
	s.table.mu.Unlock()
	if errors.Is(context.Cause(s.ctx), ErrShardMoving) {
		defer time.AfterFunc(s.table.config.Lease/2, func() { s.cancelRequests(ErrShardMoving) }).Stop()
	} else {
		s.cancelRequests(ErrShardLost)
	}
	s.requests.Wait()
}
