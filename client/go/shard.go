package kvorum

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// The causes with which a shard's context ends.
var (
	// ErrShardMoving means that the next owner waits until the handler returns.
	ErrShardMoving = errors.New("kvorum: the shard is moving to another node")
	// ErrShardLost means that the claim has ended or will not come. Another node may own the shard.
	ErrShardLost = errors.New("kvorum: the shard is lost")
)

// Handler runs on its own goroutine for each shard. It loads what it can while the previous owner
// still serves, calls [Shard.Claim], loads the rest, and calls [Shard.Serve]. Its return releases
// the shard, and the handlers of one partition never overlap in a node.
//
// After [Shard.Claim], it must return within one lease of the end of ctx, or the node lets its whole lease expire.
// If it returns before ctx ends, the node declines the partition, and other nodes are tried first.
// A panic on its goroutine has the same effect.
//
// On a topic with the config standby=true, it also runs for each standby, and then waits in
// [Shard.Claim] for as long as the owner serves. Such handlers start after the others have called Claim.
type Handler func(ctx context.Context, shard *Shard) error

// Shard is one period in which a node prepares and serves a partition.
type Shard struct {
	Topic          string
	Partition      int32
	PartitionCount int32 // of the topic

	table   *shardTable
	ctx     context.Context
	cancel  context.CancelCauseFunc
	granted chan struct{}
	load    atomic.Uint64 // the bits of a float64

	// These three concern the requests of [Node.Admit].
	requests       sync.WaitGroup
	requestsLife   context.Context
	cancelRequests context.CancelCauseFunc

	// Guarded by table.mu.
	token      int64
	isStandby  bool // it is neither incoming nor granted
	isReady    bool
	isOpen     bool
	isDraining bool
	// Claim has succeeded, and the controller has not reported the end of that claim. Only then
	// must the next owner wait for the handler.
	blocksRelease bool
	state         any
	since         time.Time // the last of the start, the end of a standby, the grant and the end of ctx
}

// Claim asks the previous owner to release the shard, and waits until this node owns it. It fails
// if the shard's context ends first. Until it has succeeded, do not change the shard's data.
func (s *Shard) Claim() error {
	s.table.change(func() { s.isReady = true })
	select {
	case <-s.granted:
	case <-s.ctx.Done():
	}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.table.loseAllIfExpired()
	s.blocksRelease = s.blocksRelease || s.ctx.Err() == nil
	return context.Cause(s.ctx)
}

// Serve calls [Shard.Claim], lets [Node.ShardFor] find the shard, and waits until its context ends.
// It returns [ErrShardMoving] or [ErrShardLost]. [Shard.State] passes state to requests.
// It also waits for the requests of [Node.Admit] and [Node.UnaryInterceptor]. Wait for any other
// requests in progress before the handler returns.
func (s *Shard) Serve(state any) error {
	if err := s.Claim(); err != nil {
		return err
	}
	s.table.change(func() { s.isOpen, s.state = true, state })
	<-s.ctx.Done()
	s.drain()
	return context.Cause(s.ctx)
}

// AddLoad counts work for topics with the config levelling.by.load=true. One unit is about one
// request. It ignores negative and non-finite amounts, and has no effect unless the node has the claim.
func (s *Shard) AddLoad(amount float64) {
	select {
	case <-s.granted:
	default:
		return
	}
	for amount > 0 && amount <= math.MaxFloat64 {
		old := s.load.Load()
		if s.load.CompareAndSwap(old, math.Float64bits(min(math.Float64frombits(old)+amount, math.MaxFloat64))) {
			return
		}
	}
}

// State returns the argument of [Shard.Serve].
func (s *Shard) State() any {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	return s.state
}

// Owned reports whether the node has the claim, and the shard's context has not ended. It reads the
// clock, so it is correct immediately after a pause of the process.
func (s *Shard) Owned() bool {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	return s.token != 0 && s.ctx.Err() == nil && s.table.timeLeft() > 0
}

// Token returns the fencing token, which is higher for each later owner. Call it after [Shard.Claim].
func (s *Shard) Token() int64 {
	s.table.mu.RLock()
	defer s.table.mu.RUnlock()
	return s.token
}

// Guard returns a precondition that holds while the claim lasts. See [If].
func (s *Shard) Guard() *v1.Precondition {
	return &v1.Precondition{Condition: &v1.Precondition_Claim{
		Claim: &v1.PartitionClaim{Topic: s.Topic, PartitionIndex: s.Partition, Token: s.Token()}}}
}

// end cancels the shard's context. The caller holds table.mu.
func (s *Shard) end(cause error) {
	if s.ctx.Err() == nil {
		s.since = s.table.now()
		s.cancel(cause)
	}
}
