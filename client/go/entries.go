package kvorum

import (
	"context"
	"errors"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const maxListRestarts = 3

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

// WriteOption adds a condition or an owner to a write.
type WriteOption func(*writeSettings)

type writeSettings struct {
	version   *int64
	guards    []*v1.Precondition
	sessionID string
}

// IfVersion makes a write fail with [ErrWrongVersion] unless the entry has this version.
// Version 0 means that it must not exist.
func IfVersion(version int64) WriteOption { return func(w *writeSettings) { w.version = &version } }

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
	response, err := v1.NewEntryServiceClient(e.client).Get(ctx, &v1.GetEntryRequest{Namespace: e.namespace, Key: key})
	return toEntry(response.GetEntry()), err
}

// Put writes an entry and returns its new version.
func (e Entries) Put(ctx context.Context, key string, value []byte, options ...WriteOption) (int64, error) {
	settings := settingsOf(options)
	request := &v1.PutEntryRequest{
		Namespace: e.namespace, Key: key, Value: value, ExpectedVersion: settings.version, SessionId: settings.sessionID}
	if settings.guards == nil {
		response, err := v1.NewEntryServiceClient(e.client).Put(ctx, request)
		return response.GetVersion(), err
	}
	response, err := e.commit(ctx, settings, &v1.Operation{Operation: &v1.Operation_PutEntry{PutEntry: request}})
	if len(response.GetResults()) == 0 {
		return 0, err
	}
	return response.Results[0].GetPutEntry().GetVersion(), nil
}

// Delete deletes an entry, and reports whether it existed.
func (e Entries) Delete(ctx context.Context, key string, options ...WriteOption) (existed bool, err error) {
	settings := settingsOf(options)
	request := &v1.DeleteEntryRequest{Namespace: e.namespace, Key: key, ExpectedVersion: settings.version}
	if settings.guards == nil {
		_, err = v1.NewEntryServiceClient(e.client).Delete(ctx, request)
	} else {
		_, err = e.commit(ctx, settings, &v1.Operation{Operation: &v1.Operation_DeleteEntry{DeleteEntry: request}})
	}
	if errors.Is(err, ErrUnknownKey) {
		return false, nil
	}
	return err == nil, err
}

func (e Entries) commit(ctx context.Context, settings writeSettings, operation *v1.Operation) (*v1.CommitResponse, error) {
	return v1.NewMetadataServiceClient(e.client).Commit(ctx,
		&v1.CommitRequest{Preconditions: settings.guards, Operations: []*v1.Operation{operation}})
}

// DeletePrefix deletes the entries under a non-empty prefix one at a time, except locks.
// It returns how many it has deleted, also after an error.
func (e Entries) DeletePrefix(ctx context.Context, prefix string, options ...WriteOption) (count int, err error) {
	if prefix == "" {
		return 0, invalidArgument("the prefix is empty, which would delete every entry of the namespace")
	}
	found, err := e.readPages(ctx, &v1.ListEntriesRequest{Prefix: prefix, KeysOnly: true})
	for _, entry := range found {
		if entry.LockToken != 0 {
			continue
		}
		if existed, err := e.Delete(ctx, entry.Key, options...); err != nil {
			return count, err
		} else if existed {
			count++
		}
	}
	return count, err
}

// List returns the entries under a prefix, sorted by key, as they were at one moment.
func (e Entries) List(ctx context.Context, prefix string) ([]Entry, error) {
	return e.readPages(ctx, &v1.ListEntriesRequest{Prefix: prefix})
}

func (e Entries) readPages(ctx context.Context, request *v1.ListEntriesRequest) (found []Entry, err error) {
	request.Namespace, request.Page = e.namespace, &v1.PageRequest{}
	for restarts := 0; ; {
		response, err := v1.NewEntryServiceClient(e.client).List(ctx, request)
		request.Page.PageToken = response.GetPage().GetNextPageToken()
		if hasReason(err, v1.ErrorReason_PAGE_TOKEN_EXPIRED) && restarts < maxListRestarts {
			found, restarts = nil, restarts+1
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, entry := range response.Entries {
			found = append(found, toEntry(entry))
		}
		if request.Page.PageToken == "" {
			return found, nil
		}
	}
}
