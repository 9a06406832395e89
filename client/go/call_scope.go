package kvorum

import (
	"context"
	"sync"
	"time"
)

var attemptTimers = sync.Pool{New: func() any { return time.NewTimer(defaultAttemptTimeout) }}

// callScope ends with the caller's context, with the client, or at the call's deadline. It derives
// a context only on demand, because that costs more than the rest of a batched call. Only the
// caller's goroutine uses it.
type callScope struct {
	caller, life context.Context
	deadline     time.Time
	hasTimeout   bool // the deadline is the client's timeout, because the caller has set none

	derived           context.Context
	cancel, stopTimer context.CancelFunc
}

func newCallScope(caller, life context.Context, timeout time.Duration) callScope {
	deadline, hasDeadline := caller.Deadline()
	if !hasDeadline {
		deadline = time.Now().Add(timeout)
	}
	return callScope{caller: caller, life: life, deadline: deadline, hasTimeout: !hasDeadline}
}

// context returns a context that ends with the scope.
func (s *callScope) context() context.Context {
	if s.derived == nil {
		s.derived, s.cancel = untilEither(s.caller, s.life)
		if s.hasTimeout {
			s.derived, s.stopTimer = context.WithDeadline(s.derived, s.deadline)
		}
	}
	return s.derived
}

func (s *callScope) close() {
	if s.stopTimer != nil {
		s.stopTimer()
	}
	if s.cancel != nil {
		s.cancel()
	}
}

// err returns the error of the scope's context, or nil if the scope has not ended.
func (s *callScope) err() error {
	if s.caller.Err() == nil && s.life.Err() == nil && (!s.hasTimeout || time.Until(s.deadline) > 0) {
		return nil
	}
	<-s.context().Done()
	return s.derived.Err()
}

// await returns false if the scope or the attempt's timeout ends before done.
func (s *callScope) await(done <-chan struct{}) bool {
	limit := defaultAttemptTimeout
	if s.hasTimeout {
		limit = min(limit, time.Until(s.deadline))
	}
	timer := attemptTimers.Get().(*time.Timer)
	timer.Reset(limit)
	defer func() {
		// With GODEBUG=asynctimerchan=1, a timer that has fired could still deliver its value.
		if timer.Stop() {
			attemptTimers.Put(timer)
		}
	}()
	select {
	case <-done:
		return true
	case <-s.caller.Done():
	case <-s.life.Done():
	case <-timer.C:
	}
	return false
}
