package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	v1 "kvorum/v1"
)

const (
	helloTimeout = 4 * time.Second
	minSilence   = 500 * time.Millisecond
)

// follow reads one stream after another, each resumed where the last one ended.
func (b *broker) follow() error {
	state := newMetadata()
	for turn := os.Getpid(); ; turn++ { // brokers start at different controllers
		source := v1.NewMetadataStreamServiceClient(b.controllers[turn%len(b.controllers)])
		err := b.read(source, &reader{broker: b, state: &state, incoming: newMetadata()})
		switch errorInfo(err).GetReason() {
		case "GENERATION_MISMATCH", "POSITION_DISCARDED", "POSITION_OUT_OF_RANGE":
			b.position.Store(nil) // the next stream begins with a snapshot
		default:
			if isFinal(err) || errors.Is(err, errUnknownRecord) {
				return err
			}
		}
		time.Sleep(retryPause)
	}
}

// read returns when the stream fails, is silent for too long, or sends GoAway.
func (b *broker) read(source v1.MetadataStreamServiceClient, r *reader) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	silence := helloTimeout
	watchdog := time.AfterFunc(silence, cancel)
	defer watchdog.Stop()
	epoch := b.epoch.Load()
	stream, err := source.Subscribe(ctx,
		&v1.SubscribeRequest{BrokerId: &b.id, BrokerEpoch: &epoch, ResumeFrom: b.position.Load()})
	if err != nil {
		return err
	}
	for {
		message, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, update := range message.Updates {
			if update.GetGoAway() != nil {
				return nil
			}
			if hello := update.GetHello(); hello != nil {
				silence = minSilence + 3*time.Duration(hello.BookmarkIntervalMs)*time.Millisecond
			}
			if err := r.handle(update); err != nil {
				return err
			}
		}
		watchdog.Reset(silence)
	}
}

// reader belongs to one stream, so an incomplete snapshot or commit is discarded with that stream.
type reader struct {
	*broker
	state    *metadata
	incoming metadata
	parts    []*v1.MetadataRecord
}

func (r *reader) handle(update *v1.MetadataUpdate) error {
	switch kind := update.Update.(type) {
	case *v1.MetadataUpdate_Reset_:
		r.incoming, r.parts = newMetadata(), nil
	case *v1.MetadataUpdate_SnapshotChunk:
		return r.incoming.apply(kind.SnapshotChunk.Records)
	case *v1.MetadataUpdate_SnapshotEnd:
		*r.state, r.incoming = r.incoming, newMetadata()
		r.advance(kind.SnapshotEnd.Position)
	case *v1.MetadataUpdate_Commit:
		r.parts = append(r.parts, kind.Commit.Records...)
		if kind.Commit.Part+1 >= kind.Commit.PartCount {
			if err := r.state.apply(r.parts); err != nil {
				return err
			}
			r.parts = nil
			r.advance(kind.Commit.To)
		}
	}
	return nil
}

func (r *reader) advance(position *v1.Position) {
	r.position.Store(position)
	r.isrChanges.Store(&v1.AlterPartitionRequest{BrokerId: r.id, BrokerEpoch: r.epoch.Load(),
		Partitions: r.state.isrChanges(r.id)})
	fmt.Printf("applied %d epoch %d: %d entries\n", position.Offset, position.Epoch, len(r.state.entries))
	select {
	case r.applied <- struct{}{}:
	default: // an acknowledgement is already due
	}
	if _, exists := r.state.entries[r.until]; exists {
		r.leave()
	}
}
