package kvorum

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
)

// connection counts its calls, so that it can be closed once it is replaced and unused.
type connection struct {
	*grpc.ClientConn
	address string
	opened  time.Time
	outage  *outageLog
	retire  context.CancelFunc // closes it
	batcher *batcher

	calls      atomic.Int32
	isReplaced atomic.Bool
}

// Invoke implements [grpc.ClientConnInterface].
func (c *connection) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	c.calls.Add(1)
	defer c.release()
	return c.ClientConn.Invoke(ctx, method, request, response, options...)
}

// NewStream implements [grpc.ClientConnInterface].
func (c *connection) NewStream(ctx context.Context, description *grpc.StreamDesc, method string,
	options ...grpc.CallOption) (grpc.ClientStream, error) {
	c.calls.Add(1)
	stream, err := c.ClientConn.NewStream(ctx, description, method, options...)
	if err != nil {
		c.release()
		return nil, err
	}
	context.AfterFunc(stream.Context(), c.release)
	return stream, nil
}

func (c *connection) closeWhenUnused() {
	c.calls.Add(1)
	c.isReplaced.Store(true)
	// A caller may have taken this connection without having started its call yet.
	time.AfterFunc(time.Second, c.release)
}

func (c *connection) release() {
	if c.calls.Add(-1) == 0 && c.isReplaced.Load() {
		c.retire()
	}
}
