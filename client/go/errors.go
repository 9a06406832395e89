package kvorum

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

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

// Is reports whether target is the error's [Reason].
func (e *Error) Is(target error) bool { return e.Reason != 0 && target == error(e.Reason) }

func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus lets [status.Code] read the error.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.Code, e.Message) }

func invalidArgument(format string, arguments ...any) *Error {
	return &Error{Code: codes.InvalidArgument, Message: fmt.Sprintf(format, arguments...)}
}

func isRefusal(code codes.Code) bool {
	return code == codes.InvalidArgument || code == codes.Unimplemented ||
		code == codes.Unauthenticated || code == codes.PermissionDenied
}

// parseError converts the status of a call. Once a controller has served its method, only a
// controller can refuse it, because a proxy can answer anything while it restarts.
func (c *Client) parseError(method string, err error) *Error {
	received := status.Convert(err)
	_, hasWorked := c.worked.Load(method)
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

// isTransient reports whether the same call may succeed later.
func isTransient(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.isRetriable
}

// isPermanent reports whether the request, the permissions or a version must change first.
func isPermanent(err error) bool {
	return errors.Is(err, ErrClosed) || (isRefusal(status.Code(err)) && !isTransient(err)) ||
		hasReason(err, v1.ErrorReason_INCONSISTENT_CLUSTER_ID, v1.ErrorReason_UNSUPPORTED_VERSION)
}
