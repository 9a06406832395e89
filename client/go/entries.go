package kvorum

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	maxListRestarts = 3
	maxNames        = 1000 // in one request
)

// Entries gives access to the entries and locks of one namespace.
type Entries struct {
	client    *Client
	namespace string
}

// Namespace returns the entries of a namespace. The empty name selects the default one.
func (c *Client) Namespace(name string) Entries { return Entries{c, name} }

// Entry is a key with its value.
type Entry struct {
	Key       string
	Value     []byte
	Version   int64 // grows with every write
	LockToken int64 // the holder's fencing token, or 0 if the entry is not a lock
}

// anyEntry is implemented by the entries of both responses and records.
type anyEntry interface {
	GetKey() string
	GetValue() []byte
	GetVersion() int64
	GetLockNumber() int64
}

func toEntry(e anyEntry) Entry {
	return Entry{e.GetKey(), e.GetValue(), e.GetVersion(), e.GetLockNumber()}
}

// WriteOption adds a condition, an owner or a time to live to a write.
type WriteOption func(*writeSettings)

type writeSettings struct {
	version   *int64
	guards    []*v1.Precondition
	sessionID string
	writes    *int64
	ttl       *durationpb.Duration

	keepOwner, keepValue bool
}

func (w writeSettings) isUpdate() bool { return w.keepOwner || w.keepValue }

func (w writeSettings) needsTransaction() bool { return w.guards != nil || w.writes != nil }

func (w writeSettings) expectsOneEntry() bool { return w.version != nil || w.writes != nil }

// IfVersion makes a write fail with [ErrWrongVersion] unless the entry has this version.
// Version 0 means that it must not exist.
func IfVersion(version int64) WriteOption { return func(w *writeSettings) { w.version = &version } }

// IfWrites is like [IfVersion] for the entry's WriteCount.
func IfWrites(count int64) WriteOption { return func(w *writeSettings) { w.writes = &count } }

// WithTTL makes [Entries.Put] write an entry that is deleted after a time to live, which is rounded
// up to seconds. A put without it makes the entry permanent.
func WithTTL(ttl time.Duration) WriteOption {
	return func(w *writeSettings) { w.ttl = durationpb.New(ttl) }
}

// KeepOwner makes [Entries.Put] keep the entry's session, broker or remaining time to live. It
// fails with [ErrUnknownKey] if there is no entry.
func KeepOwner() WriteOption { return func(w *writeSettings) { w.keepOwner = true } }

// KeepValue likewise keeps the value, for example to extend the time to live. Pass an empty one.
func KeepValue() WriteOption { return func(w *writeSettings) { w.keepValue = true } }

// If makes a write depend on a precondition, such as [Lock.Guard] or [Shard.Guard].
func If(guard *v1.Precondition) WriteOption {
	return func(w *writeSettings) { w.guards = append(w.guards, guard) }
}

// InSession makes [Entries.Put] write an entry that is deleted when the session ends.
func InSession(s *Session) WriteOption { return func(w *writeSettings) { w.sessionID = s.id } }

func settingsOf(options []WriteOption) (settings writeSettings) {
	for _, option := range options {
		option(&settings)
	}
	return settings
}

// Get returns an entry, or [ErrUnknownKey]. The read is linearizable.
func (e Entries) Get(ctx context.Context, key string) (Entry, error) {
	request := &v1.GetEntryRequest{Namespace: e.namespace, Key: key}
	response, err := invokePrivately[v1.GetEntryResponse](ctx, e.client, v1.EntryService_Get_FullMethodName, request)
	return toEntry(response.GetEntry()), err
}

// Put writes an entry and returns its new version.
func (e Entries) Put(ctx context.Context, key string, value []byte, options ...WriteOption) (int64, error) {
	if settings := settingsOf(options); !settings.needsTransaction() && settings.ttl == nil && !settings.isUpdate() {
		request := e.putRequest(key, value, settings)
		request.Options = &v1.WriteOptions{} // for the request id, which would otherwise need reflection
		response, err := invokePrivately[v1.PutEntryResponse](ctx, e.client, v1.EntryService_Put_FullMethodName, request)
		return response.GetVersion(), err
	}
	result, err := e.Transaction().Put(key, value, options...).commitOne(ctx)
	return result.Version, err
}

func (e Entries) putRequest(key string, value []byte, settings writeSettings) *v1.PutEntryRequest {
	return &v1.PutEntryRequest{
		Namespace: e.namespace, Key: key, Value: value, ExpectedVersion: settings.version, SessionId: settings.sessionID}
}

// Delete deletes an entry, and reports whether it existed.
func (e Entries) Delete(ctx context.Context, key string, options ...WriteOption) (existed bool, err error) {
	settings := settingsOf(options)
	request := &v1.DeleteEntryRequest{Namespace: e.namespace, Key: key, ExpectedVersion: settings.version}
	if settings.needsTransaction() {
		operation := &v1.Operation{Operation: &v1.Operation_DeleteEntry{DeleteEntry: request}}
		_, err = e.Transaction().requireAll(key, settings).add(operation).Commit(ctx)
	} else {
		_, err = v1.NewEntryServiceClient(e.client).Delete(ctx, request)
	}
	if errors.Is(err, ErrUnknownKey) {
		return false, nil
	}
	return err == nil, err
}

// DeletePrefix deletes any number of entries under a non-empty prefix, except locks. It lists the
// keys and deletes them in groups, so it is not atomic. It returns how many it has deleted, also
// after an error.
func (e Entries) DeletePrefix(ctx context.Context, prefix string, options ...WriteOption) (count int, err error) {
	if prefix == "" {
		return 0, invalidArgument("the prefix is empty, which would delete every entry of the namespace")
	}
	page, err := e.Scan(ctx, Range{Prefix: prefix}, ScanOptions{KeysOnly: true})
	var keys []string
	for _, entry := range page.Entries {
		if entry.LockToken == 0 {
			keys = append(keys, entry.Key)
		}
	}
	for group := range slices.Chunk(keys, maxNames) {
		deleted, err := e.deleteGroup(ctx, group, options)
		if count += deleted; err != nil {
			return count, err
		}
	}
	return count, err
}

func (e Entries) deleteGroup(ctx context.Context, keys []string, options []WriteOption) (count int, err error) {
	if settings := settingsOf(options); !settings.expectsOneEntry() {
		result, err := e.Transaction().requireAll("", settings).Delete(keys...).commitOne(ctx)
		return int(result.DeletedCount), err
	}
	for _, key := range keys {
		if existed, err := e.Delete(ctx, key, options...); err != nil {
			return count, err
		} else if existed {
			count++
		}
	}
	return count, nil
}

// List returns the entries under a prefix, sorted by key, as they were at one moment.
func (e Entries) List(ctx context.Context, prefix string) (found []Entry, err error) {
	responses, err := e.readPages(ctx, &v1.ListEntriesRequest{Prefix: prefix})
	for _, response := range responses {
		for _, entry := range response.Entries {
			found = append(found, toEntry(entry))
		}
	}
	return found, err
}

func (e Entries) readPages(ctx context.Context, request *v1.ListEntriesRequest) (pages []*v1.ListEntriesResponse, err error) {
	request.Namespace = e.namespace
	for restarts := 0; ; {
		response, err := v1.NewEntryServiceClient(e.client).List(ctx, request)
		request.Page = &v1.PageRequest{PageToken: response.GetPage().GetNextPageToken()}
		if hasReason(err, v1.ErrorReason_PAGE_TOKEN_EXPIRED) && restarts < maxListRestarts {
			pages, restarts = nil, restarts+1
			continue
		}
		if err != nil {
			return nil, err
		}
		if pages = append(pages, response); request.Page.PageToken == "" {
			return pages, nil
		}
	}
}
