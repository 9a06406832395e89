package kvorum

import (
	"errors"
	"fmt"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// update is a complete snapshot or commit.
type update struct {
	isSnapshot bool
	mayBeStale bool // a snapshot that no leader has confirmed
	leftScope  []*v1.LeftScope
	from       int64 // the first offset of a commit
	records    []*v1.MetadataRecord
	offsets    []int64 // of a commit's records, on a filtered stream
	position   *v1.Position
}

// assembler joins the parts of snapshots and commits, and checks that they follow each other.
// It does no I/O, and is not safe for concurrent use.
type assembler struct {
	position *v1.Position // of the last complete update; nil asks for a snapshot
	filterID uint64

	// The rest describes the current stream.
	hello       *v1.Hello
	isLive      bool // past its snapshot
	hasDiverged bool
	pending     update
	nextPart    uint32
}

func (a *assembler) startStream() { *a = assembler{position: a.position, filterID: a.filterID} }

// add returns the update that message completes, if any. After an error, open a new stream.
func (a *assembler) add(message *v1.MetadataUpdate) (*update, error) {
	if (message.GetHello() == nil) == (a.hello == nil) {
		return nil, errors.New("a stream must begin with exactly one Hello")
	}
	switch {
	case message.GetHello() != nil:
		a.hello = message.GetHello()
		a.isLive = !a.hello.SnapshotFollows
		return nil, a.checkAt(a.hello.Start.GetGeneration(), a.hello.Start.GetOffset())
	case message.GetBookmark() != nil:
		at := message.GetBookmark().Position
		return nil, a.checkAt(at.GetGeneration(), at.GetOffset())
	case message.GetReset_() != nil:
		a.isLive, a.hasDiverged = false, message.GetReset_().Reason == v1.Reset_REASON_DIVERGED
		a.pending, a.nextPart = update{}, 0
		return nil, nil
	case message.GetSnapshotChunk() != nil && !a.isLive:
		a.pending.records = append(a.pending.records, message.GetSnapshotChunk().Records...)
		return nil, nil
	case message.GetSnapshotEnd() != nil && !a.isLive:
		return a.endSnapshot(message.GetSnapshotEnd().Position)
	case message.GetCommit() != nil && a.isLive:
		return a.addPart(message.GetCommit())
	}
	return nil, fmt.Errorf("unexpected update %T", message.GetUpdate())
}

func (a *assembler) checkAt(generation uint64, offset int64) error {
	delivered := a.position.GetOffset()
	if !a.isLive || (a.position != nil && generation == a.position.Generation && offset == delivered) {
		return nil
	}
	if offset > delivered {
		a.position = nil // only a snapshot repairs a gap
	}
	return fmt.Errorf("the stream continues at offset %d of generation %d, and not at %d", offset, generation, delivered)
}

func (a *assembler) endSnapshot(end *v1.Position) (*update, error) {
	if !a.hasDiverged && end.GetGeneration() == a.position.GetGeneration() && end.GetOffset() < a.position.GetOffset() {
		return nil, errors.New("the snapshot is older than what was delivered")
	}
	a.filterID, a.isLive, a.pending.isSnapshot = a.hello.FilterId, true, true
	return a.complete(end), nil
}

func (a *assembler) addPart(part *v1.Commit) (*update, error) {
	if err := a.checkAt(part.To.GetGeneration(), part.From); err != nil {
		return nil, err
	}
	if part.Part != a.nextPart || part.To.GetOffset() < part.From {
		return nil, errors.New("the parts of a commit do not fit together")
	}
	a.pending.records = append(a.pending.records, part.Records...)
	a.pending.offsets = append(a.pending.offsets, part.Offsets...)
	a.pending.leftScope, a.pending.from = append(a.pending.leftScope, part.LeftScope...), part.From
	if a.nextPart++; a.nextPart < part.PartCount {
		return nil, nil
	}
	return a.complete(part.To), nil
}

func (a *assembler) complete(end *v1.Position) *update {
	whole := a.pending
	whole.position = end
	a.position, a.pending, a.nextPart = end, update{}, 0
	return &whole
}
