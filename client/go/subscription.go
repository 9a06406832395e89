package kvorum

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"google.golang.org/protobuf/proto"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const (
	helloTimeout            = 4 * time.Second // longer than a lagging controller waits before GoAway
	minStreamSilence        = 500 * time.Millisecond
	silentBookmarkIntervals = 3
	subscribeMethod         = v1.MetadataStreamService_Subscribe_FullMethodName
)

var errReaderDone = errors.New("the reader has stopped")

type subscription struct {
	assembler
	client    *Client
	name      string
	brokerID  *int32
	filter    *v1.SubscribeFilter
	deliver   func(*update) bool
	start     streamStart
	isHealthy bool // the current stream has had a bookmark after its snapshot

	refusesSnapshots bool // it began at a position, and fails if it cannot resume
	deliversEmpty    bool // commits without records are delivered too
}

// follow passes each snapshot and non-empty commit to deliver, once and in order, and resumes on
// another controller after a failure. It returns nil only after deliver has returned false.
func (c *Client) follow(ctx context.Context, name string, filter *v1.SubscribeFilter, deliver func(*update) bool) error {
	return (&subscription{client: c, name: name, filter: filter, deliver: deliver}).run(ctx)
}

func (s *subscription) run(ctx context.Context) error {
	c := s.client
	if _, err := proto.Marshal(s.filter); err != nil {
		return invalidArgument("%v", err)
	}
	ctx, cancel := untilEither(ctx, c.life)
	defer cancel()
	outage := newOutageLog(c.config.Logger, "follow the metadata")
	// The random start spreads subscribers over the controllers.
	for turn, failures := rand.N(1<<16), 0; ; turn, failures = turn+1, failures+1 {
		addresses := c.endpoints.all()
		err := s.readStream(ctx, addresses[turn%len(addresses)])
		switch {
		case errors.Is(err, errReaderDone):
			return nil
		case classify(err) == permanent, classify(err) == outdated && s.refusesSnapshots:
			return err
		case classify(err) == outdated:
			s.position = nil
		}
		if s.isHealthy {
			err, failures = nil, 0
		}
		if !sleep(ctx, retryPause(failures, 500*time.Millisecond)) {
			return context.Cause(ctx)
		}
		outage.note(err)
	}
}

func (s *subscription) nextRequest(address string) *v1.SubscribeRequest {
	request := &v1.SubscribeRequest{ClusterId: s.client.config.ClusterID, SubscriberId: s.name, Filter: s.filter,
		BrokerId: s.brokerID, SkipEmptyCommits: len(s.filter.GetEntries()) > 0}
	if s.position != nil {
		request.ResumeFrom, request.ResumeFilterId = s.position, s.filterID
		request.ResumeAnyFilter = s.refusesSnapshots && s.filterID == 0
	} else if s.filter.HostedByNode == nil { // a node's stream only wakes its lease keeper
		request.Start = s.start.next(s.client, address)
	}
	return request
}

// readStream reads one stream, and returns why it has ended.
func (s *subscription) readStream(ctx context.Context, address string) error {
	s.startStream()
	s.isHealthy = false
	request := s.nextRequest(address)
	conn, failure := s.client.endpoints.pool.connect(ctx, address)
	if failure != nil {
		return failure
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watchdog := time.AfterFunc(helloTimeout, func() {
		s.client.endpoints.pool.replace(conn)
		cancel()
	})
	defer watchdog.Stop()
	stream, err := v1.NewMetadataStreamServiceClient(conn).Subscribe(ctx, request)
	if err != nil {
		return s.client.parseError(subscribeMethod, err)
	}
	for {
		response, err := stream.Recv()
		if err != nil {
			return s.client.parseError(subscribeMethod, err)
		}
		watchdog.Stop() // a slow reader is not a silent stream
		s.client.noteSuccess(subscribeMethod)
		if err := s.apply(response); err != nil {
			return err
		}
		interval := time.Duration(s.hello.GetBookmarkIntervalMs()) * time.Millisecond
		watchdog.Reset(max(minStreamSilence, silentBookmarkIntervals*interval))
	}
}

func (s *subscription) apply(response *v1.SubscribeResponse) error {
	for _, message := range response.Updates {
		if away := message.GetGoAway(); away != nil {
			return fmt.Errorf("the controller has ended the stream: %q", away.Message)
		}
		if s.refusesSnapshots && (message.GetReset_() != nil || message.GetSnapshotChunk() != nil || message.GetSnapshotEnd() != nil) {
			return resetError(message.GetReset_())
		}
		whole, err := s.add(message)
		if err != nil {
			return err
		}
		if whole != nil && whole.isSnapshot {
			whole.mayBeStale = s.start.isLocal
		}
		if s.isLive {
			s.start, s.filterID = streamStart{}, s.hello.FilterId
		}
		s.isHealthy = s.isHealthy || (s.isLive && message.GetBookmark() != nil)
		if whole != nil && (s.deliversEmpty || whole.isSnapshot || len(whole.leftScope) > 0 || len(whole.records) > 0) && !s.deliver(whole) {
			return errReaderDone
		}
	}
	return nil
}
