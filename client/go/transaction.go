package kvorum

import (
	"context"
	"slices"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// Transaction collects conditions and 1 to 1,000 writes, which [Transaction.Commit] applies
// atomically. The conditions are checked before the first write. Unlike the other types, it is not
// safe for concurrent use.
type Transaction struct {
	entries    Entries
	conditions []*v1.Precondition
	operations []*v1.Operation
	mistake    error // the first invalid step
}

// WriteResult is the result of one write. A put sets all but DeletedCount, and a delete sets only that.
type WriteResult struct {
	Version int64
	Stats
	DeletedCount int64
}

// Committed is the result of a transaction.
type Committed struct {
	Results  []WriteResult // in the order of the writes
	Position Position      // the end of the commit, so a watch since it reports every later change
}

// Transaction begins a transaction. Nothing is sent before its commit.
func (e Entries) Transaction() *Transaction { return &Transaction{entries: e} }

// Require adds any precondition, such as [Lock.Guard].
func (t *Transaction) Require(guard *v1.Precondition) *Transaction {
	t.conditions = append(t.conditions, guard)
	return t
}

// RequireVersion requires that an entry has this version. 0 means that it must not exist.
func (t *Transaction) RequireVersion(key string, version int64) *Transaction {
	return t.Require(&v1.Precondition{Condition: &v1.Precondition_Entry{
		Entry: &v1.Precondition_EntryVersion{Namespace: t.entries.namespace, Key: key, Version: version}}})
}

// RequireWrites requires that an entry has this WriteCount. 0 means that it must not exist.
func (t *Transaction) RequireWrites(key string, count int64) *Transaction {
	return t.Require(&v1.Precondition{Condition: &v1.Precondition_EntryWrites_{
		EntryWrites: &v1.Precondition_EntryWrites{Namespace: t.entries.namespace, Key: key, WriteCount: count}}})
}

// RequireUnchanged requires that no entry in the scanned range has been created, changed or deleted
// since the scan.
func (t *Transaction) RequireUnchanged(page Page) *Transaction {
	if len(page.states) == 0 || slices.Contains(page.states, nil) {
		return t.refuse("this page cannot be a condition; scan without a delimiter, with DESCRIBE on the whole " +
			"prefix, and on a controller that supports ranges")
	}
	for _, state := range page.states {
		t.Require(&v1.Precondition{Condition: &v1.Precondition_Range{Range: state}})
	}
	return t
}

// Put adds a write. It takes the options of [Entries.Put].
func (t *Transaction) Put(key string, value []byte, options ...WriteOption) *Transaction {
	settings := settingsOf(options)
	t.requireAll(key, settings)
	if settings.ttl == nil && !settings.isUpdate() {
		return t.add(&v1.Operation{Operation: &v1.Operation_PutEntry{PutEntry: t.entries.putRequest(key, value, settings)}})
	}
	if settings.sessionID != "" {
		return t.refuse("InSession cannot be combined with WithTTL, KeepOwner or KeepValue")
	}
	if settings.isUpdate() {
		return t.add(&v1.Operation{Operation: &v1.Operation_UpdateEntry{UpdateEntry: &v1.UpdateEntryRequest{
			Namespace: t.entries.namespace, Key: key, Value: value, ExpectedVersion: settings.version, Ttl: settings.ttl,
			KeepOwner: settings.keepOwner, KeepValue: settings.keepValue}}})
	}
	return t.add(&v1.Operation{Operation: &v1.Operation_PutExpiringEntry{PutExpiringEntry: &v1.PutExpiringEntryRequest{
		Namespace: t.entries.namespace, Key: key, Value: value, ExpectedVersion: settings.version, Ttl: settings.ttl}}})
}

// Delete adds the deletion of up to 1,000 keys as one write. It ignores those that do not exist.
func (t *Transaction) Delete(keys ...string) *Transaction {
	return t.addDeletion(&v1.DeleteEntriesRequest{Names: t.entries.namesOf(keys)})
}

// DeleteRange adds the deletion of a range's entries, except locks.
func (t *Transaction) DeleteRange(keys Range) *Transaction {
	if keys == (Range{}) {
		return t.refuse("the range has no prefix and no bound, which would delete every entry of the namespace")
	}
	return t.addDeletion(&v1.DeleteEntriesRequest{
		Range: &v1.KeyRange{Namespace: t.entries.namespace, Prefix: keys.Prefix, Start: keys.Start, End: keys.End}})
}

// Commit applies all writes or none. If a condition on entries fails, it returns [ErrWrongVersion],
// and the error's Metadata has "precondition_index". Each call is a new write.
func (t *Transaction) Commit(ctx context.Context) (Committed, error) {
	if t.mistake != nil {
		return Committed{}, t.mistake
	}
	response, err := v1.NewMetadataServiceClient(t.entries.client).Commit(ctx,
		&v1.CommitRequest{Preconditions: t.conditions, Operations: t.operations})
	if err != nil {
		return Committed{}, err
	}
	done := Committed{Position: toPosition(response.Header.GetApplied())}
	for _, result := range response.Results {
		done.Results = append(done.Results, toWriteResult(result))
	}
	return done, nil
}

func toWriteResult(result *v1.OperationResult) WriteResult {
	if put := result.GetPutEntry(); put != nil {
		return WriteResult{Version: put.Version, Stats: toStats(put.Stats)}
	}
	if put := result.GetPutExpiringEntry(); put != nil {
		return WriteResult{Version: put.Version, Stats: toStats(put.Stats)}
	}
	if put := result.GetUpdateEntry(); put != nil {
		return WriteResult{Version: put.Version, Stats: toStats(put.Stats)}
	}
	return WriteResult{DeletedCount: result.GetDeleteEntries().GetDeletedCount()}
}

// commitOne commits a transaction that has a single write.
func (t *Transaction) commitOne(ctx context.Context) (WriteResult, error) {
	done, err := t.Commit(ctx)
	if len(done.Results) == 0 {
		return WriteResult{}, err
	}
	return done.Results[0], nil
}

// requireAll adds the conditions that a put or delete request cannot carry.
func (t *Transaction) requireAll(key string, settings writeSettings) *Transaction {
	t.conditions = append(t.conditions, settings.guards...)
	if settings.writes != nil {
		t.RequireWrites(key, *settings.writes)
	}
	return t
}

func (t *Transaction) add(operation *v1.Operation) *Transaction {
	t.operations = append(t.operations, operation)
	return t
}

func (t *Transaction) addDeletion(request *v1.DeleteEntriesRequest) *Transaction {
	return t.add(&v1.Operation{Operation: &v1.Operation_DeleteEntries{DeleteEntries: request}})
}

func (t *Transaction) refuse(message string) *Transaction {
	if t.mistake == nil {
		t.mistake = invalidArgument("%s", message)
	}
	return t
}

// DeleteRange deletes the entries of a range atomically, except locks, and returns their number.
// It fails if there are more than 10,000. Its only option is [If].
func (e Entries) DeleteRange(ctx context.Context, keys Range, options ...WriteOption) (int64, error) {
	settings := settingsOf(options)
	if settings.expectsOneEntry() {
		return 0, invalidArgument("a range has no version; use Transaction.RequireUnchanged")
	}
	result, err := e.Transaction().requireAll("", settings).DeleteRange(keys).commitOne(ctx)
	return result.DeletedCount, err
}
