package kvorum

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/google/uuid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	defaultAttemptTimeout = 3 * time.Second // a hung controller must not use up a call's time
	maxRequestBytes       = 4<<20 + 256<<10
	// A retry needs this much time, or a tenth of the call's. If the deadline ended it, a known
	// error would turn into an unknown outcome.
	retryReserve = 100 * time.Millisecond
)

var (
	// These methods are repeated only if they were certainly not executed.
	unrepeatableMethods = []string{
		"AddVoter", "RemoveVoter", "UpdateVoter", "TransferLeadership", "Initialize", "Restore", "Join", "Birth"}
	// These writes need no request id.
	idempotentMethods = []string{
		"AcquireLock", "AllocateProducerIds", "AssignReplicasToDirs", "BlockPrincipal", "ClaimPartitions",
		"CreateAcls", "DrainBroker", "HandBack", "RegisterBroker", "ResumeKafka", "UndrainBroker"}
)

// call is the state of one unary call across its attempts.
type call struct {
	client         *Client
	method         string
	request        proto.Message
	response       any
	options        []grpc.CallOption
	attemptTimeout time.Duration
	batchKind      batchKind
	isWrite        bool
	isRepeatable   bool
	deduplicated   *v1.WriteOptions // those of request, if it has a request id
	firstLost      time.Time        // the start of the first attempt with an unknown outcome
	wasRefused     bool             // by a follower
}

// Invoke sends a call to the leader, and retries it until the deadline when that is safe. It adds
// a request id to a copy of each write. Its errors have the type [*Error].
func (c *Client) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	ctx, cancel := untilEither(ctx, c.life)
	defer cancel()
	return c.invoke(ctx, method, request, response, options...)
}

// invoke also works while the client is closing.
func (c *Client) invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.config.Timeout)
		defer cancel()
	}
	one := &call{client: c, method: method, response: response, options: options}
	if err := one.prepare(ctx, request); err != nil {
		return err
	}
	failure := one.run(ctx)
	if failure == nil {
		c.notePosition(response)
		return checkSelection(request, response)
	}
	// Only a controller's final answer settles the outcome of a lost attempt.
	isSettled := failure.Reason != 0 && !failure.isRetriable && !failure.mayBeExecuted &&
		!hasReason(failure, v1.ErrorReason_REQUEST_TIMED_OUT)
	if one.isWrite && !one.firstLost.IsZero() && !isSettled {
		failure.markOutcomeUnknown()
	}
	return failure
}

// prepare completes a copy of request, so that sending it again is a new write with a new id.
func (c *call) prepare(ctx context.Context, request any) error {
	given, ok := request.(proto.Message)
	if !ok {
		return invalidArgument("the request is a %T, and not a protobuf message", request)
	}
	// gRPC would report this like a failure of the network.
	size := proto.Size(given)
	if size > maxRequestBytes {
		return invalidArgument("the request has %d bytes, and the limit is %d", size, maxRequestBytes)
	}
	message := given.ProtoReflect().New()
	c.request = message.Interface()
	proto.Merge(c.request, given)
	fields, name := message.Descriptor().Fields(), path.Base(c.method)
	if field := fields.ByName("cluster_id"); field != nil && field.Kind() == protoreflect.StringKind && !message.Has(field) {
		message.Set(field, protoreflect.ValueOfString(c.client.config.ClusterID))
	}
	_, hasOptions := c.request.(writeRequest)
	c.isRepeatable = !slices.Contains(unrepeatableMethods, name)
	c.isWrite = hasOptions || !c.isRepeatable
	c.attemptTimeout = c.chooseAttemptTimeout()
	c.batchKind = batchKindOf(ctx, c, size)
	if hasOptions && c.isRepeatable && !slices.Contains(idempotentMethods, name) {
		c.deduplicated = message.Mutable(fields.ByName("options")).Message().Interface().(*v1.WriteOptions)
		c.deduplicated.RequestId = cmp.Or(c.deduplicated.RequestId, uuid.NewString())
		if ms := c.deduplicated.FirstAttemptAgeMs; ms != nil {
			c.firstLost = time.Now().Add(-time.Duration(*ms) * time.Millisecond)
		}
	}
	return nil
}

type writeRequest interface{ GetOptions() *v1.WriteOptions }

func (c *call) chooseAttemptTimeout() time.Duration {
	const unlimited = 365 * 24 * time.Hour
	switch request := c.request.(type) {
	case *v1.AcquireLockRequest:
		return defaultAttemptTimeout + min(max(request.WaitTimeout.AsDuration(), 0), unlimited)
	case *v1.AwaitAppliedRequest, *v1.HoldSessionRequest, *v1.ClaimPartitionsRequest:
		return unlimited
	case writeRequest:
		if request.GetOptions().GetWait() > v1.Wait_WAIT_COMMITTED {
			return unlimited
		}
	}
	if !c.isRepeatable {
		return unlimited
	}
	return defaultAttemptTimeout
}

func (c *call) run(ctx context.Context) *Error {
	targets := c.client.endpoints
	deadline, _ := ctx.Deadline()
	lastRetry := deadline.Add(-min(retryReserve, time.Until(deadline)/10))
	var failure *Error
	for attempts := 1; ctx.Err() == nil; attempts++ {
		address := targets.preferred()
		if failure = c.attempt(ctx, address); failure == nil || classify(failure) != transient {
			return failure
		}
		// gRPC reports a request that it cannot encode like a failure of the network.
		if attempts == 1 && failure.Reason == 0 {
			if _, err := proto.Marshal(c.request); err != nil {
				c.firstLost = time.Time{}
				return invalidArgument("%v", err)
			}
		}
		if !errors.Is(ctx.Err(), context.Canceled) {
			targets.avoid(address, failure.Metadata["leader_endpoint"])
		}
		if failure.mayBeExecuted && !c.isRepeatable {
			break
		}
		// Each address gets one attempt before a pause.
		var pause time.Duration
		if count := len(targets.all()); attempts%count == 0 || failure.Metadata["retry"] == "same_node" {
			pause = max(retryPause(attempts/count, 250*time.Millisecond), failure.retryDelay)
		}
		if time.Until(lastRetry) <= pause {
			<-ctx.Done()
		}
		sleep(ctx, pause)
	}
	if failure == nil {
		failure = contextError(ctx)
	}
	failure.cause = context.Cause(ctx)
	return failure
}

func (c *call) attempt(ctx context.Context, address string) *Error {
	targets := c.client.endpoints
	conn, failure := targets.pool.connect(ctx, address)
	if failure != nil {
		return failure
	}
	start := time.Now()
	// Each refusal moves the client on, so it still finds a leader that it can call directly.
	hasOneAddress := len(targets.all()) == 1
	if c.batchKind != notBatched && !c.wasRefused {
		failure = conn.batcher.send(ctx, c, hasOneAddress)
	} else {
		failure = c.sendSingly(ctx, conn.ClientConn, c.wasRefused || hasOneAddress)
	}
	if failure == nil {
		c.client.noteSuccess(c.method)
		return nil
	}
	if failure.mayBeExecuted && c.firstLost.IsZero() {
		c.firstLost = start
	}
	if hasReason(failure, v1.ErrorReason_NOT_CONTROLLER) {
		c.wasRefused = true
		targets.searchIfDue(urgentSearchInterval)
	}
	return failure
}

func (c *call) sendSingly(ctx context.Context, conn *grpc.ClientConn, isForwarded bool) *Error {
	header := "kvorum-no-forward"
	if isForwarded {
		header = "kvorum-forward"
	}
	c.updateAge()
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(ctx, header, "1"), c.attemptTimeout)
	defer cancel()
	if err := conn.Invoke(ctx, c.method, c.request, c.response, c.options...); err != nil {
		return c.client.parseError(c.method, err)
	}
	return nil
}

func (c *call) updateAge() {
	if c.deduplicated != nil && !c.firstLost.IsZero() {
		c.deduplicated.FirstAttemptAgeMs = proto.Int64(age(c.firstLost).Milliseconds() + 1)
	}
}

func (c *Client) noteSuccess(method string) {
	c.worked.LoadOrStore(servedKey(method), nil)
	c.endpoints.searchIfDue(searchInterval)
}
