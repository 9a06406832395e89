package kvorum

import (
	"cmp"
	"context"
	"math"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// Position is a place in the log. It is comparable, and can be stored for [Since].
type Position struct {
	Generation uint64 // changes after a restore
	Epoch      int32
	Offset     int64 // exclusive end
}

func toPosition(p *v1.Position) Position {
	return Position{p.GetGeneration(), p.GetEpoch(), p.GetOffset()}
}

// Stats is the history of a key since it was last created. An entry that was last written before
// release 0.5 counts as created by that write, and its times are zero.
type Stats struct {
	CreatedVersion    int64     // the version of the first write
	WriteCount        int64     // 1 after the first write
	Created, Modified time.Time // by the leader's clock
}

func toStats(stats *v1.EntryStats) Stats {
	return Stats{stats.GetCreatedVersion(), stats.GetWriteCount(), toTime(stats.GetCreatedMs()), toTime(stats.GetModifiedMs())}
}

func toTime(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// StoredEntry is an entry with its statistics.
type StoredEntry struct {
	Entry
	Stats
	Expires   bool          // whether it has a time to live
	ExpiresIn time.Duration // the remaining time; zero in the events of a watch
}

func storedFromResponse(e *v1.Entry) StoredEntry {
	return StoredEntry{toEntry(e), toStats(e.GetStats()), e.GetExpiresIn() != nil, e.GetExpiresIn().AsDuration()}
}

func storedFromRecord(r *v1.EntryRecord) StoredEntry {
	stats := Stats{cmp.Or(r.CreatedVersion, r.Version), r.RewriteCount + 1, toTime(r.CreatedMs), toTime(r.ModifiedMs)}
	return StoredEntry{Entry: toEntry(r), Stats: stats, Expires: r.ExpiresAt != 0}
}

// Stat is like [Entries.Get], but also returns the entry's statistics and time to live.
func (e Entries) Stat(ctx context.Context, key string) (StoredEntry, error) {
	response, err := v1.NewEntryServiceClient(e.client).Get(ctx, &v1.GetEntryRequest{Namespace: e.namespace, Key: key})
	if err != nil {
		return StoredEntry{}, err
	}
	return storedFromResponse(response.Entry), nil
}

// Lookup is the result of [Entries.GetMany]. A key that does not exist is in neither map.
type Lookup struct {
	Entries  map[string]StoredEntry
	Errors   map[string]error // of the keys that are denied or invalid
	Position Position         // of the first response
	IsAtomic bool             // false if the values needed several responses, which have different positions
}

// GetMany reads 1 to 1,000 keys, at one position unless their values exceed 1 MiB.
func (e Entries) GetMany(ctx context.Context, keys ...string) (Lookup, error) {
	found := Lookup{Entries: map[string]StoredEntry{}, Errors: map[string]error{}}
	for names, isFirst := e.namesOf(keys), true; isFirst || len(names) > 0; isFirst = false {
		response, err := v1.NewEntryServiceClient(e.client).GetMany(ctx, &v1.GetEntriesRequest{Names: names})
		if err != nil {
			return Lookup{}, err
		}
		for i, result := range response.Results[:min(len(response.Results), len(names))] {
			if result.Status.GetCode() == 0 {
				found.Entries[names[i].Key] = storedFromResponse(result.Entry)
			} else if failure := itemError(result.Status); failure.Reason != ErrUnknownKey {
				found.Errors[names[i].Key] = failure
			}
		}
		if isFirst {
			found.Position, found.IsAtomic = toPosition(response.Header.GetApplied()), len(response.Unread) == 0
		}
		names = response.Unread
	}
	return found, nil
}

func (e Entries) namesOf(keys []string) (names []*v1.EntryKey) {
	for _, key := range keys {
		names = append(names, &v1.EntryKey{Namespace: e.namespace, Key: key})
	}
	return names
}

// Range selects the keys that begin with Prefix, from Start up to but excluding End. Keys are
// ordered by their bytes, and an empty field sets no bound. A bound is a whole key, so it includes
// the prefix.
type Range struct {
	Prefix, Start, End string
}

// ScanOptions shape the result of [Entries.Scan].
type ScanOptions struct {
	// Limit, if it is 1 to 10,000, ends the page after that many items or about 1 MiB.
	Limit int
	// After continues after this item, usually the NextAfter of the previous page.
	After   string
	Reverse bool
	// Delimiter folds the keys that contain it after the prefix into Prefixes, like directories.
	Delimiter string
	KeysOnly  bool
}

// Page is the result of [Entries.Scan].
type Page struct {
	Entries   []StoredEntry
	Prefixes  []string
	Position  Position // of the read
	NextAfter string   // empty if nothing follows

	states []*v1.RangeState // of each response; one is nil if the page cannot be a condition
}

// Scan returns the entries of a range as they were at one moment.
func (e Entries) Scan(ctx context.Context, keys Range, options ScanOptions) (Page, error) {
	if options.Limit < 0 || options.Limit > math.MaxInt32 {
		return Page{}, invalidArgument("the limit is %d; use 1 to 10,000, or 0 for all entries", options.Limit)
	}
	responses, err := e.readPages(ctx, &v1.ListEntriesRequest{Prefix: keys.Prefix, KeysOnly: options.KeysOnly,
		Selection: &v1.ListSelection{Start: keys.Start, End: keys.End, After: options.After,
			Limit: int32(options.Limit), Reverse: options.Reverse, Delimiter: options.Delimiter}})
	var page Page
	for _, response := range responses {
		for _, entry := range response.Entries {
			page.Entries = append(page.Entries, storedFromResponse(entry))
		}
		page.Prefixes, page.states = append(page.Prefixes, response.Prefixes...), append(page.states, response.State)
		page.NextAfter = response.NextAfter
	}
	if err == nil {
		page.Position = toPosition(responses[0].Header.GetApplied())
	}
	return page, err
}

// Count returns the number of items that [Entries.Scan] would return. The delimiter can be empty.
func (e Entries) Count(ctx context.Context, keys Range, delimiter string) (count int64, err error) {
	responses, err := e.readPages(ctx, &v1.ListEntriesRequest{Prefix: keys.Prefix,
		Selection: &v1.ListSelection{Start: keys.Start, End: keys.End, Delimiter: delimiter, CountOnly: true}})
	for _, response := range responses {
		count += response.Count
	}
	return count, err
}
