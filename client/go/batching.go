package kvorum

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	minOverlappingCalls = 4
	// Callers that share a batch finish together, so batching continues for this time after an overlap.
	overlapMemory      = 100 * time.Millisecond
	refusalMemory      = time.Minute
	maxBatchedBytes    = 128 << 10 // a larger call would delay the small ones behind it
	maxBatchedGetBytes = 1 << 10   // enough for every valid name
	maxBatchCalls      = 1000
)

var (
	// errSendSingly means that a batched call was not executed, and needs a call of its own.
	errSendSingly = &Error{}
	processStart  = time.Now()
)

type batchKind int

const (
	notBatched batchKind = iota
	batchedWrite
	batchedGet
)

// batchKindOf tells whether a call may share a batch. size is that of its request.
func batchKindOf(ctx context.Context, c *call, size int) batchKind {
	// DialOptions are opaque, and may have interceptors that must see each call.
	config := &c.client.config
	if config.DisableBatching || len(config.DialOptions) > 0 || size > maxBatchedBytes || c.attemptTimeout != defaultAttemptTimeout {
		return notBatched
	}
	if _, hasMetadata := metadata.FromOutgoingContext(ctx); hasMetadata {
		return notBatched
	}
	for _, option := range c.options {
		if _, isFromStub := option.(grpc.StaticMethodCallOption); !isFromStub {
			return notBatched
		}
	}
	if get, ok := c.request.(*v1.GetEntryRequest); ok && c.method == v1.EntryService_Get_FullMethodName {
		// One get must neither delay a batch nor make it impossible to encode.
		if _, ok := c.response.(*v1.GetEntryResponse); ok && get.Options.GetMinPosition() == nil &&
			size <= maxBatchedGetBytes && utf8.ValidString(get.Namespace) && utf8.ValidString(get.Key) {
			return batchedGet
		}
	} else if pipelineField(c) != 0 {
		return batchedWrite
	}
	return notBatched
}

// gate decides whether the calls of one kind are batched.
type gate struct {
	calls                   atomic.Int32
	busyUntil, refusedUntil atomic.Int64 // since processStart
}

// enter counts a call until leave, and reports whether to batch it.
func (g *gate) enter() bool {
	now := int64(time.Since(processStart))
	if g.calls.Add(1) >= minOverlappingCalls {
		g.busyUntil.Store(now + int64(overlapMemory))
	}
	return now < g.busyUntil.Load() && now >= g.refusedUntil.Load()
}

func (g *gate) leave() { g.calls.Add(-1) }

func (g *gate) noteRefusal() { g.refusedUntil.Store(int64(time.Since(processStart) + refusalMemory)) }

// gates outlive a connection that is replaced.
type gates struct{ writes, gets gate }

// batcher combines the concurrent calls on one connection.
type batcher struct {
	conn *connection
	*gates
	lastTag atomic.Uint64

	mu        sync.Mutex
	pipeline  *pipeline // nil before the first batched write
	getQueues map[getOptions]*getQueue
}

// send makes one attempt of a call, in a batch if other calls overlap it. If isForwarded is true,
// the address is the only one, and may be that of a proxy or a follower.
func (b *batcher) send(c *call, isForwarded bool) *Error {
	gate, join := &b.gets, b.get
	if c.batchKind == batchedWrite {
		gate, join = &b.writes, b.write
	}
	defer gate.leave()
	if gate.enter() {
		failure := join(c)
		if isForwarded && failure != nil && failure.Reason == Reason(v1.ErrorReason_NOT_CONTROLLER) && !failure.mayBeExecuted {
			gate.noteRefusal() // a follower forwards only unary calls
		} else if failure != errSendSingly {
			return failure
		}
	}
	return c.sendSingly(b.conn, isForwarded)
}

// unanswered returns the error of an attempt for which await has returned false.
func unanswered(scope *callScope, wasSent bool) *Error {
	failure := &Error{Code: codes.DeadlineExceeded, Message: "no answer in time", isRetriable: true}
	if scope.err() != nil {
		failure = contextError(scope.context())
	}
	failure.mayBeExecuted = wasSent
	return failure
}
