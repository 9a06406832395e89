package kvorum

import (
	"bytes"
	"context"
	"sync"
	"time"
)

// EphemeralEntry exists while its process runs, as a service registry needs. It is written again
// if its session is lost or it is deleted.
type EphemeralEntry struct {
	entries  Entries
	key      string
	config   SessionConfig
	listener *stateListener
	stop     context.CancelFunc

	mu      sync.Mutex // is held during writes, so that none overwrites a newer value
	value   []byte
	session *Session
}

// Register writes an ephemeral entry. ctx limits only the first write. Use a key that no other
// process writes. After a loss, config.OnState gets [SessionConnected] once the entry exists again.
func (e Entries) Register(ctx context.Context, key string, value []byte, config SessionConfig) (*EphemeralEntry, error) {
	entry := &EphemeralEntry{
		entries: e, key: key, config: config, listener: newStateListener(config.OnState), value: bytes.Clone(value)}
	if err := entry.register(ctx); err != nil {
		return nil, err
	}
	ctx, entry.stop = context.WithCancel(e.client.life)
	go entry.maintain(ctx)
	return entry, nil
}

// Set changes the value, also for later registrations. It fails while the session is lost.
func (e *EphemeralEntry) Set(ctx context.Context, value []byte) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	_, err := e.entries.Put(ctx, e.key, value, InSession(e.session))
	if err == nil {
		e.value = bytes.Clone(value)
	}
	return err
}

// Close deletes the entry. If it fails, the entry remains until its TTL ends.
func (e *EphemeralEntry) Close(ctx context.Context) error {
	e.stop()
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.session.Close(ctx)
}

func (e *EphemeralEntry) register(ctx context.Context) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	session, err := e.entries.client.openSession(ctx, e.config)
	if err != nil {
		return err
	}
	if _, err := e.entries.Put(ctx, e.key, e.value, InSession(session)); err != nil {
		session.end(nil)
		return err
	}
	e.session = session
	session.reportTo(e.listener)
	return nil
}

// maintain is the only writer of e.session after Register, so it reads that field without mu.
func (e *EphemeralEntry) maintain(ctx context.Context) {
	outage := newOutageLog(e.entries.client.config.Logger, "register the entry", "key", e.key)
	for failures := 0; sleep(ctx, retryPause(failures, time.Second)); failures++ {
		for sleep(e.session.life, e.session.ttl/3) {
			failures = 0
			e.restoreIfDeleted(ctx)
		}
		<-e.session.released
		outage.note(e.register(ctx))
	}
}

// restoreIfDeleted uses a conditional write, which needs no permission to read. It normally fails.
func (e *EphemeralEntry) restoreIfDeleted(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	e.mu.Lock()
	defer e.mu.Unlock()
	_, _ = e.entries.Put(ctx, e.key, e.value, InSession(e.session), IfVersion(0))
}
