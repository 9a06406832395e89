package kvorum

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	minRenewalTimeout, maxRenewalTimeout = 300 * time.Millisecond, 3 * time.Second
	renewalRetryPause                    = 50 * time.Millisecond
	maxReleaseTime                       = 5 * time.Second
)

// SessionState tells how far a session can be trusted.
type SessionState string

const (
	SessionConnected SessionState = "connected"
	SessionSuspended SessionState = "suspended" // valid, but not renewed for half its TTL
	SessionLost      SessionState = "lost"
)

// SessionConfig describes a session. The zero value is valid.
type SessionConfig struct {
	// TTL is how long the cluster keeps the session without a renewal, from 1 s to 1 h.
	// The default is 10 s.
	TTL time.Duration
	// Description identifies the session to operators.
	Description string
	// OnState is called with each change of the state, in order. It may block, and may use the client.
	OnState func(SessionState)
}

// Session owns ephemeral entries and locks. It is renewed in the background until it ends.
type Session struct {
	client   *Client
	id       string
	ttl      time.Duration
	life     context.Context
	end      context.CancelCauseFunc
	released chan struct{}
	err      error // of the release; set before released is closed

	mu       sync.Mutex
	renewed  time.Time // when the last confirmed renewal was sent
	listener *stateListener
}

// NewSession opens a session. ctx limits only the opening.
func (c *Client) NewSession(ctx context.Context, config SessionConfig) (*Session, error) {
	s, err := c.openSession(ctx, config)
	if err == nil {
		s.reportTo(newStateListener(config.OnState))
	}
	return s, err
}

// openSession returns a session that does not call config.OnState.
func (c *Client) openSession(ctx context.Context, config SessionConfig) (*Session, error) {
	s := &Session{client: c, ttl: cmp.Or(config.TTL, 10*time.Second), released: make(chan struct{}),
		renewed: time.Now(), listener: newStateListener(nil)}
	opened, err := v1.NewSessionServiceClient(c).OpenSession(ctx,
		&v1.OpenSessionRequest{Ttl: durationpb.New(s.ttl), Description: config.Description})
	s.id = opened.GetSessionId()
	// A slow opening, as during an election, has used up much of the TTL.
	if err == nil && age(s.renewed) > s.ttl/3 {
		s.renewed = time.Now()
		err = s.renew(ctx, c.config.Timeout)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err = cmp.Or(err, context.Cause(c.life)); err != nil {
		return nil, err
	}
	s.life, s.end = context.WithCancelCause(c.life)
	c.sessions.Add(1)
	go s.keepRenewing(s.renewed)
	go s.supervise()
	return s, nil
}

// ID returns the session_id for requests.
func (s *Session) ID() string { return s.id }

// Context ends when the session does. Its cause is [ErrSessionExpired], [ErrClosed], or
// [context.Canceled] after [Session.Close].
func (s *Session) Context() context.Context { return s.life }

// Valid reports whether the session cannot have expired yet. It reads the clock, so it is correct
// immediately after a pause of the process. Once it is false, it stays false.
func (s *Session) Valid() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refresh() > 0
}

// Close ends the session, which deletes its entries. If it fails, the session remains until it expires.
func (s *Session) Close(ctx context.Context) error {
	s.end(nil)
	select {
	case <-s.released:
		return s.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// refresh updates the state, and returns how long the session stays valid. The caller holds mu.
func (s *Session) refresh() time.Duration {
	elapsed := age(s.renewed)
	if elapsed >= trusted(s.ttl) {
		s.end(ErrSessionExpired)
	}
	switch cause := context.Cause(s.life); {
	case errors.Is(cause, context.Canceled):
		return 0
	case cause != nil:
		s.listener.report(SessionLost)
		return 0
	case elapsed >= s.ttl/2:
		s.listener.report(SessionSuspended)
	default:
		s.listener.report(SessionConnected)
	}
	return trusted(s.ttl) - elapsed
}

func (s *Session) reportTo(listener *stateListener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listener = listener
	s.refresh()
}

func (s *Session) renew(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := v1.NewSessionServiceClient(s.client).RenewSession(ctx, &v1.RenewSessionRequest{SessionId: s.id})
	return err
}

func (s *Session) keepRenewing(renewed time.Time) {
	for sleep(s.life, min(max(s.ttl/3-age(renewed), renewalRetryPause), expiryCheckInterval)) {
		if age(renewed) < s.ttl/3 {
			continue
		}
		sent := time.Now()
		err := s.renew(s.life, min(max(s.ttl/10, minRenewalTimeout), maxRenewalTimeout))
		if classify(err) == outdated {
			s.end(err)
		}
		s.mu.Lock()
		if err == nil && s.refresh() > 0 { // a late answer must not revive the session
			s.renewed, renewed = sent, sent
		}
		s.mu.Unlock()
	}
}

// supervise ends the session on time, and then releases it.
func (s *Session) supervise() {
	defer s.client.sessions.Done()
	defer close(s.released)
	for left := s.ttl; left > 0; sleep(s.life, min(left, expiryCheckInterval)) {
		s.mu.Lock()
		left = s.refresh()
		s.mu.Unlock()
	}
	if errors.Is(context.Cause(s.life), ErrSessionExpired) {
		s.client.config.Logger.Warn("kvorum: a session is lost", "id", s.id)
		return // its owner may need the rest of the TTL to stop
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(s.ttl, maxReleaseTime))
	defer cancel()
	s.err = s.client.invoke(ctx, v1.SessionService_CloseSession_FullMethodName,
		&v1.CloseSessionRequest{SessionId: s.id}, &v1.CloseSessionResponse{})
}

// stateListener passes changes of the state to a callback, in order and on other goroutines.
type stateListener struct {
	callback func(SessionState)

	mu       sync.Mutex
	last     SessionState
	previous chan struct{} // is closed when the latest call has returned
}

func newStateListener(callback func(SessionState)) *stateListener {
	return &stateListener{callback: callback, last: SessionConnected}
}

func (l *stateListener) report(state SessionState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.callback == nil || state == l.last {
		return
	}
	previous, done := l.previous, make(chan struct{})
	l.last, l.previous = state, done
	go func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		l.callback(state)
	}()
}
