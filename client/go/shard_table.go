package kvorum

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

type partitionKey struct {
	topic string
	index int32
}

// offer is a partition that the controller has announced, or has granted if token is not 0.
type offer struct {
	partitionCount int32
	token          int64
	isStandby      bool
}

// renewal is one ClaimPartitions call.
type renewal struct {
	number   int
	sent     time.Time
	request  *v1.ClaimPartitionsRequest
	declined map[partitionKey]offer
	response *v1.ClaimPartitionsResponse
	err      error
}

// shardTable keeps a node's handlers in step with its claims. It does no I/O.
type shardTable struct {
	config   NodeConfig
	logger   *slog.Logger
	now      func() time.Time
	created  time.Time
	changed  wakeup // there is something to report
	handlers sync.WaitGroup
	// These two are set before the first renewal.
	parent  context.Context
	handler Handler

	mu           sync.RWMutex
	renewed      time.Time // when the last applied renewal was sent; zero after the lease has ended
	highestToken int64
	running      map[partitionKey]*Shard
	offers       map[partitionKey]offer // without the claims that a running shard has taken
	declined     map[partitionKey]offer // until the controller has received them
	// From each topic's newest grant. A resized topic is granted only after all old claims have ended.
	partitionCounts map[string]int32
}

func newShardTable(config NodeConfig, logger *slog.Logger) *shardTable {
	return &shardTable{config: config, logger: logger, now: time.Now, created: time.Now(), changed: make(wakeup, 1),
		running: map[partitionKey]*Shard{}, offers: map[partitionKey]offer{}, declined: map[partitionKey]offer{},
		partitionCounts: map[string]int32{}}
}

// change runs edit with the lock held, and asks for a report.
func (t *shardTable) change(edit func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	edit()
	t.changed.notify()
}

// expireIfDue ends all shards if the lease has ended. It returns the time that is left.
func (t *shardTable) expireIfDue() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loseAllIfExpired()
	return t.timeLeft()
}

// close ends all shards, and waits for their handlers.
func (t *shardTable) close() {
	t.change(t.loseAll)
	t.handlers.Wait()
}

// report returns the next renewal, or nil if a stuck handler must make the lease expire.
func (t *shardTable) report() *renewal {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loseAllIfExpired()
	progress, ready, standbys := &v1.NodeProgress{AcceptsStandbys: true}, map[partitionKey]offer{}, map[partitionKey]offer{}
	request := &v1.ClaimPartitionsRequest{HighestToken: t.highestToken, Progress: progress,
		Capacity: t.config.Capacity, Load: t.loadReport()}
	for key, s := range t.running {
		hasEnded, elapsed := s.ctx.Err() != nil, t.now().Sub(s.since)
		switch {
		case s.isStandby: // it has no timeout, because its handler may be queued behind the others
			if s.isReady && !hasEnded {
				standbys[key] = t.offers[key]
			}
		case s.token == 0 && s.isReady && !hasEnded:
			ready[key] = t.offers[key]
		case s.token == 0:
			if elapsed > t.config.PrepareTimeout {
				s.end(ErrShardLost)
				t.declineOffer(key)
			}
		case hasEnded && !s.blocksRelease: // omitting the token releases it
		case hasEnded && elapsed > t.config.Lease:
			return nil
		case hasEnded:
			progress.ClosingTokens = append(progress.ClosingTokens, s.token)
		case !s.isOpen:
			progress.OpeningTokens = append(progress.OpeningTokens, s.token)
			if elapsed > t.config.Lease {
				progress.StalledTokens = append(progress.StalledTokens, s.token)
			}
		default:
			request.HeldTokens = append(request.HeldTokens, s.token)
		}
	}
	progress.OpeningTokens = append(progress.OpeningTokens, tokensOf(t.offers)...)
	progress.Ready, progress.Declined = announcedSets(ready), announcedSets(t.declined)
	progress.PreparedStandbys = announcedSets(standbys)
	request.HeldTokens = slices.Concat(request.HeldTokens, progress.OpeningTokens, progress.ClosingTokens)
	request.DeclinedTokens = tokensOf(t.declined)
	return &renewal{sent: t.now(), request: request, declined: maps.Clone(t.declined)}
}

// apply takes a successful renewal that is newer than all applied ones.
func (t *shardTable) apply(r *renewal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.loseAllIfExpired() // a late renewal must not revive a grant
	maps.DeleteFunc(t.declined, func(key partitionKey, o offer) bool { return r.declined[key] == o })
	causeOfEnd := r.endedClaims()
	maps.DeleteFunc(t.offers, func(_ partitionKey, o offer) bool { return o.token == 0 || causeOfEnd(o.token) != nil })
	t.announce(r.response.Standby, true)
	t.announce(r.response.Incoming, false)
	for _, claim := range r.response.Granted {
		if claim.Token > t.highestToken && causeOfEnd(claim.Token) == nil {
			t.offers[partitionKey{claim.Topic, claim.PartitionIndex}] = offer{partitionCount: claim.PartitionCount, token: claim.Token}
			t.partitionCounts[claim.Topic] = claim.PartitionCount
		}
		t.highestToken = max(t.highestToken, claim.Token)
	}
	t.renewed = r.sent
	t.loseAllIfExpired()
	closing, hasEnded := 0, r.unknownTokens()
	for key, s := range t.running {
		if cause := causeOfEnd(s.token); cause != nil {
			s.end(cause)
			s.blocksRelease = s.blocksRelease && !hasEnded[s.token]
			if s.blocksRelease {
				closing++
			}
		} else if s.token == 0 && t.offers[key].partitionCount != s.PartitionCount {
			s.end(ErrShardLost)
		}
	}
	t.takeOffers()
	if closing < len(r.response.RevokedTokens) {
		t.changed.notify() // no handler uses a revoked claim, so it can be released at once
	}
}

// endedClaims returns a function that tells why a token's shard must end, or nil.
func (r *renewal) endedClaims() func(token int64) error {
	causes := map[int64]error{}
	for _, claim := range r.response.Granted {
		causes[claim.Token] = nil
	}
	for _, token := range r.response.RevokedTokens {
		causes[token] = ErrShardLost
	}
	for _, token := range r.response.ReleasingTokens {
		causes[token] = ErrShardMoving
	}
	return func(token int64) error {
		cause, isListed := causes[token]
		// If a grant arrived after the request was sent, the response covers it only by listing it again.
		if !isListed && token > r.request.HighestToken {
			return ErrShardLost
		}
		return cause
	}
}

// unknownTokens returns the reported claims that the controller no longer holds.
func (r *renewal) unknownTokens() map[int64]bool {
	tokens := map[int64]bool{}
	for _, token := range r.response.RevokedTokens {
		tokens[token] = true
	}
	for _, token := range r.response.ReleasingTokens {
		delete(tokens, token)
	}
	return tokens
}

// hasOpenShard reports whether the node serves anything.
func (t *shardTable) hasOpenShard() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for key := range t.running {
		if t.findOpen(key) != nil {
			return true
		}
	}
	return false
}

// handle turns a panic into an error, so that one bad shard does not end every node in turn.
func (t *shardTable) handle(s *Shard) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	return t.handler(s.ctx, s)
}

func (t *shardTable) run(key partitionKey, s *Shard) {
	defer t.handlers.Done()
	err := t.handle(s)
	if s.ctx.Err() == nil || (err != nil && !errors.Is(err, context.Cause(s.ctx)) && !errors.Is(err, s.ctx.Err())) {
		t.logger.Error("kvorum: a shard's handler has failed", "topic", key.topic, "partition", key.index, "error", err)
	}
	s.drain() // the handler may have left Serve running on another goroutine
	t.change(func() {
		if s.ctx.Err() == nil {
			t.declineOffer(key)
			t.declined[key] = offer{partitionCount: s.PartitionCount, token: s.token}
		}
		s.end(ErrShardLost)
		delete(t.running, key)
		t.loseAllIfExpired()
		if !t.offers[key].isStandby {
			t.takeOffer(key)
		}
	})
}

// The callers of the following methods hold mu.

func (t *shardTable) timeLeft() time.Duration {
	return trusted(t.config.Lease) - ageAt(t.renewed, t.now())
}

func (t *shardTable) findOpen(key partitionKey) *Shard {
	if s := t.running[key]; s != nil && s.isOpen && !s.isDraining && s.ctx.Err() == nil && t.timeLeft() > 0 {
		return s
	}
	return nil
}

func (t *shardTable) findOpenFor(topic, key string) *Shard {
	return t.findOpen(partitionKey{topic, PartitionFor(key, t.partitionCounts[topic])})
}

func (t *shardTable) loadReport() *v1.LoadReport {
	report := &v1.LoadReport{ClockMs: t.now().Sub(t.created).Milliseconds()}
	for _, s := range t.running {
		if total := math.Float64frombits(s.load.Load()); total > 0 && (s.ctx.Err() == nil || s.blocksRelease) {
			report.Tokens, report.Totals = append(report.Tokens, s.token), append(report.Totals, total)
		}
	}
	return report
}

func (t *shardTable) loseAllIfExpired() {
	if !t.renewed.IsZero() && t.timeLeft() <= 0 {
		t.loseAll()
	}
}

func (t *shardTable) loseAll() {
	t.renewed = time.Time{}
	clear(t.offers)
	for _, s := range t.running {
		s.end(ErrShardLost)
	}
}

func (t *shardTable) declineOffer(key partitionKey) {
	if o, isOffered := t.offers[key]; isOffered {
		t.declined[key] = o
		delete(t.offers, key)
	}
}

func (t *shardTable) announce(sets []*v1.PartitionSet, isStandby bool) {
	for _, set := range sets {
		for _, index := range set.PartitionIndexes {
			if key := (partitionKey{set.Topic, index}); t.offers[key].token == 0 && t.declined[key] == (offer{}) {
				t.offers[key] = offer{partitionCount: set.PartitionCount, isStandby: isStandby}
			}
		}
	}
}

// takeOffers postpones new standbys while another shard is being prepared. The end of that
// preparation causes a renewal, whose answer leads here again.
func (t *shardTable) takeOffers() {
	for key, o := range t.offers {
		if !o.isStandby || t.running[key] != nil {
			t.takeOffer(key)
		}
	}
	for _, s := range t.running {
		if !s.isStandby && !s.isReady && s.ctx.Err() == nil {
			return
		}
	}
	for key := range t.offers {
		t.takeOffer(key)
	}
}

// takeOffer starts the partition's handler if none runs, and passes a claim on to it.
func (t *shardTable) takeOffer(key partitionKey) {
	o, isOffered := t.offers[key]
	if !isOffered {
		return
	}
	s := t.running[key]
	if s == nil {
		s = &Shard{Topic: key.topic, Partition: key.index, PartitionCount: o.partitionCount,
			table: t, granted: make(chan struct{}), since: t.now(), isStandby: o.isStandby}
		s.ctx, s.cancel = context.WithCancelCause(t.parent)
		s.requestsLife, s.cancelRequests = context.WithCancelCause(context.Background())
		t.running[key] = s
		t.handlers.Add(1)
		go t.run(key, s)
	}
	if s.token != 0 || s.ctx.Err() != nil {
		return
	}
	if s.isStandby != o.isStandby {
		s.isStandby, s.since = o.isStandby, t.now()
		t.changed.notify()
	}
	if o.token != 0 {
		s.token, s.since = o.token, t.now()
		close(s.granted)
		delete(t.offers, key)
	}
}

func tokensOf(offers map[partitionKey]offer) (tokens []int64) {
	for _, o := range offers {
		if o.token != 0 {
			tokens = append(tokens, o.token)
		}
	}
	return tokens
}

// announcedSets groups the offers that have no token by topic.
func announcedSets(offers map[partitionKey]offer) []*v1.PartitionSet {
	type sizedTopic struct {
		name           string
		partitionCount int32
	}
	indexes := map[sizedTopic][]int32{}
	for key, o := range offers {
		if topic := (sizedTopic{key.topic, o.partitionCount}); o.token == 0 {
			indexes[topic] = append(indexes[topic], key.index)
		}
	}
	var sets []*v1.PartitionSet
	for topic, members := range indexes {
		sets = append(sets, &v1.PartitionSet{Topic: topic.name, PartitionCount: topic.partitionCount, PartitionIndexes: members})
	}
	return sets
}
