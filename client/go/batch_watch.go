package kvorum

import (
	"cmp"
	"context"
	"iter"
	"slices"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// BatchEvent is a put or a delete. A delete sets only the key and its own version.
type BatchEvent struct {
	Type EventType
	StoredEntry
}

// Batch has the events of one commit, or a snapshot.
type Batch struct {
	Events     []BatchEvent
	Position   Position // a watch since this position continues after the batch
	IsSnapshot bool     // the events are all existing entries, and replace the reader's state
	MayBeStale bool     // no leader has confirmed this snapshot, so it can lack other clients' writes
}

// WatchOption changes [Entries.WatchBatches].
type WatchOption func(*watchSettings)

type watchSettings struct {
	since           *v1.Position
	isExact         bool
	reportsProgress bool
}

// Since begins a watch with the first change after a position, such as that of a [Page]. If the
// watch cannot continue without a snapshot, it ends with an error that matches [ErrPositionLost].
func Since(p Position) WatchOption {
	return func(w *watchSettings) {
		w.since = &v1.Position{Generation: p.Generation, Epoch: p.Epoch, Offset: p.Offset}
	}
}

// Exact watches only the key that equals the prefix.
func Exact() WatchOption { return func(w *watchSettings) { w.isExact = true } }

// WithProgress also yields empty batches, which report the position about once a second while other
// keys change. A cache that stores it can resume although its own keys are rarely written.
func WithProgress() WatchOption { return func(w *watchSettings) { w.reportsProgress = true } }

// WatchBatches yields a batch for each commit that changes an entry under a prefix. Without [Since],
// it begins with a snapshot, and yields another one if it cannot resume after an outage. It ends with
// an error if ctx ends or the cluster refuses it.
func (e Entries) WatchBatches(ctx context.Context, prefix string, options ...WatchOption) iter.Seq2[Batch, error] {
	var settings watchSettings
	for _, option := range options {
		option(&settings)
	}
	filter := entryFilter(&v1.EntryRange{Namespace: e.namespace, Prefix: prefix, Exact: settings.isExact})
	return func(yield func(Batch, error) bool) {
		if settings.since != nil && settings.since.Generation == 0 {
			yield(Batch{}, invalidArgument("the position is empty; pass that of a read, a commit or a batch"))
			return
		}
		s := &subscription{client: e.client, filter: filter, refusesSnapshots: settings.since != nil,
			deliversEmpty: settings.reportsProgress, deliver: func(next *update) bool { return yield(toBatch(next), nil) }}
		s.position = settings.since
		if err := s.run(ctx); err != nil {
			yield(Batch{}, err)
		}
	}
}

func toBatch(next *update) Batch {
	batch := Batch{Position: toPosition(next.position), IsSnapshot: next.isSnapshot, MayBeStale: next.mayBeStale}
	for i, record := range next.records {
		if put := record.GetEntry(); put != nil {
			batch.Events = append(batch.Events, BatchEvent{EventPut, storedFromRecord(put)})
		} else if removal := record.GetRemoveEntry(); removal != nil {
			entry := Entry{Key: removal.Key}
			if i < len(next.offsets) {
				entry.Version = next.offsets[i]
			}
			batch.Events = append(batch.Events, BatchEvent{EventDelete, StoredEntry{Entry: entry}})
		}
	}
	if batch.IsSnapshot {
		slices.SortFunc(batch.Events, func(a, b BatchEvent) int { return cmp.Compare(a.Key, b.Key) })
	}
	return batch
}
