package kvorum

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"
	"uuid"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	defaultAttemptTimeout = 3 * time.Second // a hung controller must not use up a call's time
	maxRequestBytes       = 4<<20 + 256<<10
	// A retry needs this much time, or a tenth of the call's. If the deadline ended it, a known
	// error would turn into an unknown outcome.
	retryReserve = 100 * time.Millisecond
)

var retryRules sync.Map // caches retryRuleOf

// retryRuleOf returns the rule that the schema declares for a method such as "/package.Service/Method".
// The standard services, such as health checks, declare none and only read.
func retryRuleOf(method string) v1.RetryRule {
	if known, ok := retryRules.Load(method); ok {
		return known.(v1.RetryRule)
	}
	name := protoreflect.FullName(strings.ReplaceAll(strings.TrimPrefix(method, "/"), "/", "."))
	found, _ := protoregistry.GlobalFiles.FindDescriptorByName(name)
	declared, ok := found.(protoreflect.MethodDescriptor)
	if !ok || declared.ParentFile().Package() != v1.File_kvorum_v1_retry_proto.Package() {
		return v1.RetryRule_RETRY_RULE_READ
	}
	rule := cmp.Or(proto.GetExtension(declared.Options(), v1.E_RetryRule).(v1.RetryRule), v1.RetryRule_RETRY_RULE_NEVER)
	retryRules.Store(method, rule)
	return rule
}

// call is the state of one unary call across its attempts.
type call struct {
	client         *Client
	scope          callScope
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
	isPrivate      bool             // the user sees neither message, so they need no copies, and response can be replaced
}

// Invoke sends a call to the leader, and retries it until the deadline when that is safe. It adds
// a request id to a copy of each write. Its errors have the type [*Error].
func (c *Client) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	one := &call{client: c, method: method, response: response, options: options}
	return one.invoke(ctx, c.life, request)
}

// invoke also works while the client is closing.
func (c *Client) invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	one := &call{client: c, method: method, response: response, options: options}
	return one.invoke(ctx, context.Background(), request)
}

// invokePrivately is like Invoke, but it changes request, and its result must not be changed.
func invokePrivately[Response any](ctx context.Context, c *Client, method string, request proto.Message) (*Response, error) {
	one := &call{client: c, method: method, response: new(Response), isPrivate: true}
	if err := one.invoke(ctx, c.life, request); err != nil {
		return nil, err
	}
	return one.response.(*Response), nil
}

func (c *call) invoke(ctx, life context.Context, request any) error {
	c.scope = newCallScope(ctx, life, c.client.config.Timeout)
	defer c.scope.close()
	if err := c.prepare(ctx, request); err != nil {
		return err
	}
	failure := c.run()
	if failure == nil {
		c.client.notePosition(c.response)
		return nil
	}
	// Only a controller's final answer settles the outcome of a lost attempt.
	isSettled := failure.Reason != 0 && !failure.isRetriable && !failure.mayBeExecuted &&
		!hasReason(failure, v1.ErrorReason_REQUEST_TIMED_OUT)
	if c.isWrite && !c.firstLost.IsZero() && !isSettled {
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
	if c.request = given; !c.isPrivate {
		c.request = given.ProtoReflect().New().Interface()
		proto.Merge(c.request, given)
	}
	message := c.request.ProtoReflect()
	fields, rule := message.Descriptor().Fields(), retryRuleOf(c.method)
	if id := c.client.config.ClusterID; id != "" {
		if field := fields.ByName("cluster_id"); field != nil && field.Kind() == protoreflect.StringKind && !message.Has(field) {
			message.Set(field, protoreflect.ValueOfString(id))
		}
	}
	write, hasOptions := c.request.(writeRequest)
	c.isRepeatable = rule != v1.RetryRule_RETRY_RULE_NEVER
	c.isWrite = hasOptions || !c.isRepeatable
	c.attemptTimeout = c.chooseAttemptTimeout()
	c.batchKind = batchKindOf(ctx, c, size)
	if hasOptions && rule == v1.RetryRule_RETRY_RULE_REQUEST_ID {
		if c.deduplicated = write.GetOptions(); c.deduplicated == nil {
			c.deduplicated = message.Mutable(fields.ByName("options")).Message().Interface().(*v1.WriteOptions)
		}
		c.deduplicated.RequestId = cmp.Or(c.deduplicated.RequestId, uuid.New().String())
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

func (c *call) run() *Error {
	targets, deadline := c.client.endpoints, c.scope.deadline
	lastRetry := deadline.Add(-min(retryReserve, time.Until(deadline)/10))
	var failure *Error
	for attempts := 1; c.scope.err() == nil; attempts++ {
		address := targets.preferred()
		if failure = c.attempt(address); failure == nil || classify(failure) != transient {
			return failure
		}
		// gRPC reports a request that it cannot encode like a failure of the network.
		if attempts == 1 && failure.Reason == 0 {
			if _, err := proto.Marshal(c.request); err != nil {
				c.firstLost = time.Time{}
				return invalidArgument("%v", err)
			}
		}
		if !errors.Is(c.scope.err(), context.Canceled) {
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
			<-c.scope.context().Done()
		}
		sleep(c.scope.context(), pause)
	}
	if failure == nil {
		failure = contextError(c.scope.context())
	}
	failure.cause = context.Cause(c.scope.context())
	return failure
}

func (c *call) attempt(address string) *Error {
	targets := c.client.endpoints
	var failure *Error
	conn, isReady := targets.pool.ready(address)
	if !isReady {
		if conn, failure = targets.pool.connect(c.scope.context(), address); failure != nil {
			return failure
		}
	}
	start := time.Now()
	// Each refusal moves the client on, so it still finds a leader that it can call directly.
	hasOneAddress := len(targets.all()) == 1
	if c.batchKind != notBatched && !c.wasRefused {
		failure = conn.batcher.send(c, hasOneAddress)
	} else {
		failure = c.sendSingly(conn, c.wasRefused || hasOneAddress)
	}
	if failure == nil {
		c.client.noteSuccess(c.method)
		return nil
	}
	if failure.mayBeExecuted && c.firstLost.IsZero() {
		c.firstLost = start
	}
	if failure.isTimeout() {
		if c.attemptTimeout < time.Until(c.scope.deadline) { // so that a large message can cross a slow link
			c.attemptTimeout, c.batchKind = 2*c.attemptTimeout, notBatched
		}
		if failure.Reason == 0 {
			targets.pool.replace(conn)
		}
	}
	if hasReason(failure, v1.ErrorReason_NOT_CONTROLLER) {
		c.wasRefused = true
		targets.searchIfDue(urgentSearchInterval)
	}
	return failure
}

func (c *call) sendSingly(conn *connection, isForwarded bool) *Error {
	header := "kvorum-no-forward"
	if isForwarded {
		header = "kvorum-forward"
	}
	c.updateAge()
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(c.scope.context(), header, "1"), c.attemptTimeout)
	defer cancel()
	if err := conn.Invoke(ctx, c.method, c.request, c.response, c.options...); err != nil {
		return c.client.parseError(c.method, err)
	}
	return nil
}

func (c *call) updateAge() {
	if c.deduplicated != nil && !c.firstLost.IsZero() {
		c.deduplicated.FirstAttemptAgeMs = new(age(c.firstLost).Milliseconds() + 1)
	}
}

func (c *Client) noteSuccess(method string) {
	key := servedKey(method)
	if _, isKnown := c.worked.Load(key); !isKnown { // unlike LoadOrStore, this does not allocate
		c.worked.Store(key, nil)
	}
	c.endpoints.searchIfDue(searchInterval)
}
