package kvorum

import (
	"slices"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// leaderWait is the time for which a new stream insists on beginning like a linearizable read.
const leaderWait = 3 * time.Second

// streamStart chooses SubscribeRequest.start for the attempts to get one snapshot.
type streamStart struct {
	since   time.Time // zero before the first attempt
	tried   []string
	isLocal bool
}

// next returns the options of an attempt at address. It stops to wait for a leader once all
// addresses have failed, so that a program can start during an outage.
func (s *streamStart) next(c *Client, address string) *v1.ReadOptions {
	if s.since.IsZero() {
		s.since = time.Now()
	}
	isUntried := func(address string) bool { return !slices.Contains(s.tried, address) }
	if !s.isLocal && time.Since(s.since) >= leaderWait && !slices.ContainsFunc(c.endpoints.all(), isUntried) {
		s.isLocal = true
		c.config.Logger.Warn("kvorum: no leader is reachable, so the stream may begin without other clients' latest writes")
	}
	if isUntried(address) {
		s.tried = append(s.tried, address)
	}
	options := &v1.ReadOptions{Consistency: v1.Consistency_CONSISTENCY_LINEARIZABLE, MinPosition: c.lastPosition.Load()}
	if s.isLocal {
		options.Consistency = v1.Consistency_CONSISTENCY_LOCAL
	}
	return options
}

// notePosition remembers the newest position that a response has reflected.
func (c *Client) notePosition(response any) {
	answer, ok := response.(interface{ GetHeader() *v1.ResponseHeader })
	if !ok {
		return
	}
	for seen := answer.GetHeader().GetApplied(); seen.GetGeneration() != 0; {
		last := c.lastPosition.Load()
		if last.GetGeneration() == seen.Generation && last.GetOffset() >= seen.Offset {
			return
		}
		// The caller owns the response, and may change it.
		if c.lastPosition.CompareAndSwap(last, &v1.Position{Generation: seen.Generation, Epoch: seen.Epoch, Offset: seen.Offset}) {
			return
		}
	}
}
