package kvorum

import (
	"context"
	"errors"
	"slices"
	"uuid"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// ErrLeadershipLost is the cause with which the context of a [LeaderHandler] ends.
var ErrLeadershipLost = errors.New("kvorum: the leadership has ended")

// LeaderHandler runs on its own goroutine for each leadership, and must return when ctx ends. The
// handlers of one partition never overlap in a node. An error before ctx has ended stops the node.
type LeaderHandler func(ctx context.Context, lead *Leadership) error

// Leadership is one leader epoch in which a [ReplicatedNode] leads a partition, according to its copy
// of the metadata. A deposed node can still have one, so followers must refuse older epochs.
//
// No method blocks. A partition has one pending change of its in-sync replicas (ISR) at a time, and
// ignores other reports meanwhile. Repeat a report for as long as it is true.
type Leadership struct {
	Topic     string
	TopicID   uuid.UUID
	Partition int32
	Epoch     int32 // the leader epoch

	keeper     *isrKeeper
	generation uint64
	ctx        context.Context
	cancel     context.CancelCauseFunc

	// Guarded by keeper.mu.
	state    Partition
	minISR   int
	proposal *proposal
	changed  chan struct{}
}

// proposal is a change of the ISR. It can take effect for as long as the partition epoch stays the same.
type proposal struct {
	item       *v1.AlterPartitionRequest_Item
	isAnswered bool
}

// Context returns the context of the handler. It ends before [ReplicatedNode.Metadata] shows a later epoch.
func (l *Leadership) Context() context.Context { return l.ctx }

// Guard returns a precondition that holds while the partition has this leader epoch. A write with it
// fails with [ErrLockNotHeld] after the node is deposed, even if the node does not know that yet. See [If].
func (l *Leadership) Guard() *v1.Precondition {
	return &v1.Precondition{Condition: &v1.Precondition_PartitionLeader{PartitionLeader: &v1.Precondition_PartitionLeaderIs{
		TopicId: l.TopicID.String(), PartitionIndex: l.Partition, LeaderEpoch: l.Epoch}}}
}

// State returns the partition's committed state.
func (l *Leadership) State() Partition {
	l.keeper.mu.RLock()
	defer l.keeper.mu.RUnlock()
	return l.state
}

// Changed returns a channel that is closed at the next change of [Leadership.State] or
// [Leadership.RequiredReplicas], except the end of the leadership. Get it before you read them.
func (l *Leadership) Changed() <-chan struct{} {
	l.keeper.mu.RLock()
	defer l.keeper.mu.RUnlock()
	return l.changed
}

// RequiredReplicas returns the brokers that must have a write before it is acknowledged, including
// this one. They are the committed ISR and any proposed members. If ok is false, acknowledge nothing,
// because the leadership has ended, the leader is recovering, or the ISR is below its minimum.
func (l *Leadership) RequiredReplicas() (brokers []int32, ok bool) {
	l.keeper.mu.RLock()
	defer l.keeper.mu.RUnlock()
	if l.ctx.Err() != nil || l.state.IsRecovering || len(l.state.ISR) < l.minISR {
		return nil, false
	}
	brokers = slices.Clone(l.state.ISR)
	if l.proposal != nil {
		for _, member := range l.proposal.item.NewIsr {
			if !slices.Contains(brokers, member.BrokerId) {
				brokers = append(brokers, member.BrokerId)
			}
		}
	}
	return brokers, true
}

// CaughtUp reports that a follower has every write that any leader may have acknowledged. That includes
// writes in progress for which [Leadership.RequiredReplicas] was called, so call both under one lock.
// followerEpoch is the [ReplicatedNode.Epoch] of the process that has the writes.
func (l *Leadership) CaughtUp(follower int32, followerEpoch int64) {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	broker, isKnown := l.keeper.metadata.Brokers[follower]
	isActive := isKnown && broker.Epoch == followerEpoch && !broker.IsFenced && !broker.IsShuttingDown
	if isActive && !l.state.IsRecovering && slices.Contains(l.state.Replicas, follower) && !slices.Contains(l.state.ISR, follower) {
		l.propose(append(l.membersExcept(-1), &v1.IsrMember{BrokerId: follower, BrokerEpoch: followerEpoch}))
	}
}

// Lagging reports that writes should no longer wait for a follower.
func (l *Leadership) Lagging(follower int32) {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if follower != l.state.Leader && slices.Contains(l.state.ISR, follower) {
		l.propose(l.membersExcept(follower))
	}
}

// Recovered reports that the leader has repaired its data after an unclean election. Otherwise it does nothing.
func (l *Leadership) Recovered() {
	l.keeper.mu.Lock()
	defer l.keeper.mu.Unlock()
	if l.state.IsRecovering {
		l.propose(l.membersExcept(-1))
	}
}

// The callers of the following methods hold keeper.mu.

func (l *Leadership) membersExcept(leaving int32) (members []*v1.IsrMember) {
	for _, id := range l.state.ISR {
		if id != leaving {
			members = append(members, &v1.IsrMember{BrokerId: id, BrokerEpoch: -1})
		}
	}
	return members
}

func (l *Leadership) propose(isr []*v1.IsrMember) {
	if l.proposal == nil && l.ctx.Err() == nil {
		l.setProposal(&proposal{item: &v1.AlterPartitionRequest_Item{TopicId: l.TopicID.String(), PartitionIndex: l.Partition,
			LeaderEpoch: l.Epoch, PartitionEpoch: l.state.PartitionEpoch, NewIsr: isr}})
		l.keeper.proposed.notify()
	}
}

func (l *Leadership) setProposal(next *proposal) {
	close(l.changed)
	l.proposal, l.changed = next, make(chan struct{})
}

// update takes a newer state of the same leader epoch.
func (l *Leadership) update(state Partition, minISR int) {
	if state.PartitionEpoch != l.state.PartitionEpoch {
		l.setProposal(nil)
	} else if minISR != l.minISR {
		l.setProposal(l.proposal)
	}
	l.state, l.minISR = state, minISR
}
