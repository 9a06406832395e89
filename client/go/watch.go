package kvorum

import (
	"bytes"
	"context"
	"iter"
	"maps"
	"slices"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// EventType tells what a watch has seen.
type EventType string

const (
	EventPut    EventType = "put"
	EventDelete EventType = "delete" // only the key is set
	EventSynced EventType = "synced" // occurs once, after the existing entries, and has no entry
)

// Event is one step of a watch. Do not modify its value.
type Event struct {
	Type EventType
	Entry
}

// Watch is like [Entries.WatchPrefix] for a single key.
func (e Entries) Watch(ctx context.Context, key string) iter.Seq2[Event, error] {
	return e.watch(ctx, &v1.EntryRange{Namespace: e.namespace, Prefix: key, Exact: true})
}

// WatchPrefix yields a put for each existing entry, then [EventSynced], and then each change in
// commit order. It resumes after an outage. If the log no longer has the missed changes, it yields
// the difference to the current state. It ends with an error if ctx ends or the cluster refuses it.
func (e Entries) WatchPrefix(ctx context.Context, prefix string) iter.Seq2[Event, error] {
	return e.watch(ctx, &v1.EntryRange{Namespace: e.namespace, Prefix: prefix})
}

func entryFilter(wanted *v1.EntryRange) *v1.SubscribeFilter {
	return &v1.SubscribeFilter{Kinds: []string{"entry"}, Entries: []*v1.EntryRange{wanted}}
}

func (e Entries) watch(ctx context.Context, wanted *v1.EntryRange) iter.Seq2[Event, error] {
	filter := entryFilter(wanted)
	return func(yield func(Event, error) bool) {
		var watched watchedEntries
		err := e.client.follow(ctx, "", filter, func(next *update) bool {
			for _, event := range watched.apply(next) {
				if !yield(event, nil) {
					return false
				}
			}
			return true
		})
		if err != nil {
			yield(Event{}, err)
		}
	}
}

// watchedEntries is the state that a watch has reported.
type watchedEntries struct {
	known map[string]Entry // nil before the first snapshot
}

func (w *watchedEntries) apply(next *update) (events []Event) {
	before := w.known
	if next.isSnapshot {
		w.known = map[string]Entry{}
	}
	for _, record := range next.records {
		if put := record.GetEntry(); put != nil {
			w.known[put.Key] = toEntry(put)
			events = append(events, Event{EventPut, toEntry(put)})
		} else if removal := record.GetRemoveEntry(); removal != nil {
			delete(w.known, removal.Key)
			events = append(events, Event{EventDelete, Entry{Key: removal.Key}})
		}
	}
	if next.isSnapshot {
		return w.differenceTo(before)
	}
	return events
}

func (w *watchedEntries) differenceTo(before map[string]Entry) (events []Event) {
	for _, key := range slices.Sorted(maps.Keys(before)) {
		if _, exists := w.known[key]; !exists {
			events = append(events, Event{EventDelete, Entry{Key: key}})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(w.known)) {
		// After a restore, a version can recur with another value.
		if entry := w.known[key]; entry.Version != before[key].Version || !bytes.Equal(entry.Value, before[key].Value) {
			events = append(events, Event{EventPut, entry})
		}
	}
	if before == nil {
		events = append(events, Event{Type: EventSynced})
	}
	return events
}
