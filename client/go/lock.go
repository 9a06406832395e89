package kvorum

import (
	"context"
	"errors"
	"math"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// maxLockWait limits the wait in one call, so that a frozen leader is noticed.
const maxLockWait = 2500 * time.Millisecond

// ErrLockBusy means that another holder has the lock.
var ErrLockBusy = errors.New("kvorum: the lock has another holder")

// Lock is one acquisition of a lock. It can be lost at any time, so guard writes with
// [Lock.Guard] or [Lock.Token].
type Lock struct {
	// Each acquisition has its own session, so that a delayed request cannot affect another.
	session *Session
	request *v1.AcquireLockRequest
	token   int64
}

// Lock waits for a lock, also through an outage, until ctx ends. Locks are granted in request order.
// While it is held, the entry key has value, so a [Entries.Watch] of key follows a leader election.
func (e Entries) Lock(ctx context.Context, key string, value []byte, config SessionConfig) (*Lock, error) {
	return e.TryLock(ctx, key, value, math.MaxInt64, config)
}

// TryLock is like [Entries.Lock], but returns [ErrLockBusy] if the leader says after wait that the
// lock still has another holder. wait can be 0. Only ctx limits the wait for that answer.
func (e Entries) TryLock(ctx context.Context, key string, value []byte, wait time.Duration,
	config SessionConfig) (*Lock, error) {
	ctx, cancel := untilEither(ctx, e.client.life)
	defer cancel()
	l := &Lock{request: &v1.AcquireLockRequest{Namespace: e.namespace, Key: key, Value: value}}
	outage := newOutageLog(e.client.config.Logger, "request the lock", "key", key)
	for start := time.Now(); ; {
		left := max(wait-time.Since(start), 0)
		err := l.ask(ctx, e.client, config, min(left, maxLockWait))
		outage.note(err)
		switch {
		case err == nil && l.token != 0 && l.session.Valid():
			l.session.reportTo(newStateListener(config.OnState))
			return l, nil
		case err == nil && l.token == 0 && time.Since(start) >= wait:
			err = ErrLockBusy
		case err == nil:
			continue
		case ctx.Err() == nil && (classify(err) == transient || classify(err) == outdated):
			sleep(ctx, renewalRetryPause)
			continue
		}
		if l.session != nil {
			l.session.end(nil)
		}
		return nil, err
	}
}

func (l *Lock) ask(ctx context.Context, c *Client, config SessionConfig, wait time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(ctx, wait+c.config.Timeout)
	defer cancel()
	if l.session == nil || !l.session.Valid() { // a lost session has also lost its place in the queue
		if l.session, err = c.openSession(ctx, config); err != nil {
			return err
		}
	}
	l.request.SessionId, l.request.WaitTimeout = l.session.id, durationpb.New(wait)
	response, err := v1.NewSessionServiceClient(c).AcquireLock(ctx, l.request)
	if classify(err) == outdated {
		l.session.end(err)
	}
	l.token = response.GetLockNumber()
	return err
}

// Token returns the fencing token, which is greater than that of every earlier holder.
func (l *Lock) Token() int64 { return l.token }

// Held reads the clock, so it is correct immediately after a pause of the process.
func (l *Lock) Held() bool { return l.session.Valid() }

// Context ends when the lock is lost or released.
func (l *Lock) Context() context.Context { return l.session.life }

// Unlock releases the lock. If it fails, the lock passes on when its TTL ends.
func (l *Lock) Unlock(ctx context.Context) error { return l.session.Close(ctx) }

// Guard returns a precondition that fails with [ErrLockNotHeld] once the lock is lost. See [If].
func (l *Lock) Guard() *v1.Precondition {
	return &v1.Precondition{Condition: &v1.Precondition_Lock{Lock: &v1.Precondition_LockHeld{
		Namespace: l.request.Namespace, Key: l.request.Key, LockNumber: l.token}}}
}
