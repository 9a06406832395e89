package kvorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	rpc "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// Reason is a controller's reason for an error. [errors.Is] matches it against an [Error].
// Convert a [v1.ErrorReason] that has no constant here.
type Reason v1.ErrorReason

func (r Reason) Error() string { return v1.ErrorReason(r).String() }

// The most common reasons.
const (
	ErrUnknownKey     = Reason(v1.ErrorReason_UNKNOWN_KEY)
	ErrWrongVersion   = Reason(v1.ErrorReason_INVALID_UPDATE_VERSION)
	ErrLockNotHeld    = Reason(v1.ErrorReason_LOCK_NOT_HELD)
	ErrSessionExpired = Reason(v1.ErrorReason_SESSION_EXPIRED)
	// ErrOutcomeUnknown means that a write may have been executed.
	ErrOutcomeUnknown = Reason(v1.ErrorReason_OUTCOME_UNKNOWN)
)

// ErrClosed means that the client is closed.
var ErrClosed = errors.New("the client is closed")

// ErrPositionLost matches the errors that make a stored position useless: GENERATION_MISMATCH,
// POSITION_DISCARDED and POSITION_OUT_OF_RANGE. Scan again to get a new one.
var ErrPositionLost = errors.New("the position is not in the log")

// Error is the failure of a call. If a context has ended the call, it wraps that context's cause.
type Error struct {
	Code     codes.Code
	Reason   Reason            // zero if the error is from the network, a proxy or this client
	Message  string            // for people; do not parse it
	Metadata map[string]string // of google.rpc.ErrorInfo

	isRetriable   bool
	mayBeExecuted bool
	retryDelay    time.Duration
	cause         error
}

func (e *Error) Error() string {
	name := e.Code.String()
	if e.Reason != 0 {
		name = e.Reason.Error()
	}
	// Quoting keeps control characters from the network out of logs.
	quoted := strconv.Quote(e.Message)
	return "kvorum: " + name + ": " + strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// Is reports whether target is the error's [Reason], or a class that contains it.
func (e *Error) Is(target error) bool {
	if target == ErrPositionLost {
		return hasReason(e, v1.ErrorReason_GENERATION_MISMATCH, v1.ErrorReason_POSITION_DISCARDED,
			v1.ErrorReason_POSITION_OUT_OF_RANGE)
	}
	return e.Reason != 0 && target == error(e.Reason)
}

func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus lets [status.Code] read the error.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.Code, e.Message) }

func invalidArgument(format string, arguments ...any) *Error {
	return &Error{Code: codes.InvalidArgument, Message: fmt.Sprintf(format, arguments...)}
}

// contextError describes a call that ended before its first attempt.
func contextError(ctx context.Context) *Error {
	return &Error{Code: status.FromContextError(ctx.Err()).Code(), Message: context.Cause(ctx).Error(), isRetriable: true}
}

// markOutcomeUnknown converts the error of a write that may have been executed.
func (e *Error) markOutcomeUnknown() {
	e.Reason = ErrOutcomeUnknown
	if e.Code != codes.DeadlineExceeded {
		e.Code = codes.Unknown // stock retry policies would repeat Unavailable
	}
}

func isRefusal(code codes.Code) bool {
	return code == codes.InvalidArgument || code == codes.Unimplemented ||
		code == codes.Unauthenticated || code == codes.PermissionDenied
}

func (e *Error) isRefusal() bool { return isRefusal(e.Code) }

func itemError(item *v1.ItemStatus) *Error {
	return &Error{Code: codes.Code(item.Code), Reason: Reason(v1.ErrorReason_value[item.Reason]), Message: item.Message}
}

// pipelinedError returns the status that a call of its own would have had.
func pipelinedError(failure *v1.PipelinedResult_Failure) error {
	told := &rpc.Status{}
	if proto.Unmarshal(failure.Details, told) != nil {
		told.Details = nil
	}
	told.Code, told.Message = max(failure.Code, int32(codes.Canceled)), failure.Message
	return status.ErrorProto(told)
}

// resetError tells why a watch since a position cannot continue. A nil reset means an unexplained snapshot.
func resetError(reset *v1.Reset) *Error {
	code, reason := codes.OutOfRange, v1.ErrorReason_POSITION_OUT_OF_RANGE
	switch reset.GetReason() {
	case v1.Reset_REASON_GENERATION:
		code, reason = codes.FailedPrecondition, v1.ErrorReason_GENERATION_MISMATCH
	case v1.Reset_REASON_DIVERGED:
		reason = v1.ErrorReason_POSITION_DISCARDED
	}
	return &Error{Code: code, Reason: Reason(reason), Message: "the watch cannot continue from its position (" +
		cmp.Or(reset.GetMessage(), "no reason given") + "); scan again"}
}

// servedKey returns the key of a method in Client.worked. A controller that opens sessions has all
// methods of their service.
func servedKey(method string) string {
	if strings.Contains(method, ".SessionService/") {
		return path.Dir(method)
	}
	return method
}

// parseError converts the status of a call. Once a controller has served its method, only a
// controller can refuse it, because a proxy can answer anything while it restarts.
func (c *Client) parseError(method string, err error) *Error {
	received := status.Convert(err)
	_, hasWorked := c.worked.Load(servedKey(method))
	isRefused := isRefusal(received.Code())
	e := &Error{Code: received.Code(), Message: received.Message(),
		isRetriable: hasWorked || !isRefused, mayBeExecuted: !isRefused}
	for _, detail := range received.Details() {
		switch detail := detail.(type) {
		case *errdetails.RetryInfo:
			e.retryDelay = detail.GetRetryDelay().AsDuration()
		case *errdetails.ErrorInfo:
			if detail.Domain != "kvorum" {
				continue
			}
			e.Reason, e.Metadata = Reason(v1.ErrorReason_value[detail.Reason]), detail.Metadata
			outcome, retry := cmp.Or(e.Metadata["outcome"], "unknown"), cmp.Or(e.Metadata["retry"], "no")
			e.mayBeExecuted = outcome == "unknown"
			e.isRetriable = (e.mayBeExecuted && retry != "no") ||
				(outcome == "not_executed" && (retry == "other_node" || retry == "same_node"))
		}
	}
	return e
}

func hasReason(err error, reasons ...v1.ErrorReason) bool {
	var e *Error
	return errors.As(err, &e) && slices.Contains(reasons, v1.ErrorReason(e.Reason))
}

// failureClass decides how calls, lock waits, sessions, streams and leases react to an error.
type failureClass int

const (
	noFailure failureClass = iota
	transient              // the same request can succeed later, or at another controller
	outdated               // the caller's session, registration or position is no longer valid
	rejected               // this call has failed, but a later one can succeed
	permanent              // the request, the permissions or a version must change first
)

func classify(err error) failureClass {
	var e *Error
	switch {
	case err == nil:
		return noFailure
	case errors.Is(err, ErrClosed):
		return permanent
	case !errors.As(err, &e):
		return rejected
	case e.isRetriable:
		return transient
	case hasReason(e, v1.ErrorReason_SESSION_EXPIRED, v1.ErrorReason_STALE_BROKER_EPOCH,
		v1.ErrorReason_BROKER_ID_NOT_REGISTERED, v1.ErrorReason_GENERATION_MISMATCH,
		v1.ErrorReason_POSITION_DISCARDED, v1.ErrorReason_POSITION_OUT_OF_RANGE):
		return outdated
	case isRefusal(e.Code) || hasReason(e, v1.ErrorReason_INCONSISTENT_CLUSTER_ID, v1.ErrorReason_UNSUPPORTED_VERSION):
		return permanent
	}
	return rejected
}

func (e *Error) isTimeout() bool { return e.Code == codes.DeadlineExceeded }
