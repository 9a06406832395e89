package kvorum

import (
	"cmp"
	"context"
	"iter"
	"unicode/utf8"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// SubscribeConfig selects what [Client.Subscribe] yields. The zero value selects all metadata.
type SubscribeConfig struct {
	// Name identifies the subscriber to operators.
	Name string
	// BrokerID names the subscribing broker. The filter HostedByBroker needs it.
	BrokerID *int32
	// Filter selects a part of the metadata.
	Filter *v1.SubscribeFilter
	// Since and FilterID are those of the last [Update] that an earlier subscription yielded.
	// Without them, the subscription begins with a snapshot.
	Since    Position
	FilterID uint64
}

// Update is a complete snapshot or a complete commit. Do not modify its records.
type Update struct {
	IsSnapshot bool // the records replace the subscriber's state
	MayBeStale bool // no leader has confirmed this snapshot, so it can lack other clients' writes
	Records    []*v1.MetadataRecord
	LeftScope  []*v1.LeftScope // to be removed before the records are applied
	Position   Position        // the exclusive end
	FilterID   uint64          // identifies the filter, for [SubscribeConfig]

	from    int64
	offsets []int64
}

// OffsetOf returns the offset of Records[index] in a commit.
func (u Update) OffsetOf(index int) int64 {
	if index < len(u.offsets) {
		return u.offsets[index]
	}
	return u.from + int64(index)
}

// Subscribe yields a snapshot and then each commit, once and in order. A commit can have no records.
// After a failure it resumes at another controller, and yields a new snapshot if it cannot resume.
// It ends with an error if ctx ends or the cluster refuses it. [Metadata.Apply] turns the updates
// into a copy of the metadata.
func (c *Client) Subscribe(ctx context.Context, config SubscribeConfig) iter.Seq2[Update, error] {
	return func(yield func(Update, error) bool) {
		if !utf8.ValidString(config.Name) {
			yield(Update{}, invalidArgument("the subscriber's name is not UTF-8"))
			return
		}
		s := &subscription{client: c, name: config.Name, brokerID: config.BrokerID, deliversEmpty: true,
			filter: cmp.Or(config.Filter, &v1.SubscribeFilter{})}
		if since := config.Since; since != (Position{}) {
			s.position = &v1.Position{Generation: since.Generation, Epoch: since.Epoch, Offset: since.Offset}
			s.filterID = config.FilterID
		}
		s.deliver = func(next *update) bool {
			return yield(Update{IsSnapshot: next.isSnapshot, MayBeStale: next.mayBeStale, Records: next.records,
				LeftScope: next.leftScope, Position: toPosition(next.position), FilterID: s.filterID,
				from: next.from, offsets: next.offsets}, nil)
		}
		if err := s.run(ctx); err != nil {
			yield(Update{}, err)
		}
	}
}
