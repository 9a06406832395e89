package kvorum

import (
	"context"
	"maps"
	"slices"
	"sync"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const maxProposals = 1000 // in one call

// isrKeeper has a broker's metadata and leaderships, and sends their ISR changes to the controller.
type isrKeeper struct {
	brokerID int32
	topics   []string // sorted; empty for all replicated topics
	proposed wakeup

	mu          sync.RWMutex
	metadata    *Metadata
	leaderships map[partitionKey]*Leadership
}

func newISRKeeper(brokerID int32, topics []string) *isrKeeper {
	return &isrKeeper{brokerID: brokerID, topics: topics, proposed: make(wakeup, 1), metadata: &Metadata{},
		leaderships: map[partitionKey]*Leadership{}}
}

// update takes newer metadata, ends the lost leaderships, and returns the new ones, whose contexts
// are children of parent.
func (k *isrKeeper) update(parent context.Context, next *Metadata, brokerEpoch int64) (gained []*Leadership) {
	k.mu.Lock()
	defer k.mu.Unlock()
	isUnchanged := next.assignmentVersion == k.metadata.assignmentVersion
	if k.metadata = next; isUnchanged {
		return nil
	}
	// The leaderships of an earlier registration can belong to another process.
	own, isRegistered := next.Brokers[k.brokerID]
	if !isRegistered || own.Epoch != brokerEpoch {
		k.endIf(func(*Leadership) bool { return true })
		return nil
	}
	k.endIf(func(l *Leadership) bool {
		topic := next.Topics[l.Topic]
		state, exists := topic.Partitions[l.Partition]
		return !exists || topic.ID != l.TopicID || state.Leader != k.brokerID || state.LeaderEpoch != l.Epoch ||
			next.Position.Generation != l.generation
	})
	for name, topic := range next.Topics {
		if _, isNamed := slices.BinarySearch(k.topics, name); topic.IsExclusive || (len(k.topics) > 0 && !isNamed) {
			continue
		}
		for index, state := range topic.Partitions {
			if state.Leader != k.brokerID {
				continue
			}
			l := k.leaderships[partitionKey{name, index}]
			if l == nil {
				l = &Leadership{Topic: name, TopicID: topic.ID, Partition: index, Epoch: state.LeaderEpoch,
					keeper: k, generation: next.Position.Generation, changed: make(chan struct{})}
				l.ctx, l.cancel = context.WithCancelCause(parent)
				k.leaderships[partitionKey{name, index}], gained = l, append(gained, l)
			}
			l.update(state, next.MinISR(name, index))
		}
	}
	return gained
}

// endIf requires k.mu.
func (k *isrKeeper) endIf(isLost func(*Leadership) bool) {
	maps.DeleteFunc(k.leaderships, func(_ partitionKey, l *Leadership) bool {
		if isLost(l) {
			l.cancel(ErrLeadershipLost)
		}
		return l.ctx.Err() != nil
	})
}

func (k *isrKeeper) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.endIf(func(*Leadership) bool { return true })
}

// run repeats each proposal until it has an answer. It returns when ctx ends.
func (k *isrKeeper) run(ctx context.Context, session *brokerSession) {
	outage := newOutageLog(session.client.config.Logger, "change the in-sync replicas")
	for sleep(ctx, batchingPause) {
		owners, items := k.unanswered()
		if len(items) == 0 {
			select {
			case <-k.proposed:
			case <-ctx.Done():
			}
			continue
		}
		limited, cancel := context.WithTimeout(ctx, defaultAttemptTimeout)
		response, err := v1.NewTopicServiceClient(session.client).AlterPartition(limited,
			&v1.AlterPartitionRequest{BrokerId: k.brokerID, BrokerEpoch: session.epoch.Load(), Partitions: items})
		cancel()
		if outage.note(err); err != nil {
			sleep(ctx, fastInterval)
		} else if len(response.Results) == len(items) {
			for i, result := range response.Results {
				k.noteAnswer(owners[i], items[i], result.Status.GetReason())
			}
		}
	}
}

func (k *isrKeeper) unanswered() (owners []*Leadership, items []*v1.AlterPartitionRequest_Item) {
	k.mu.RLock()
	defer k.mu.RUnlock()
	for _, l := range k.leaderships {
		if l.proposal != nil && !l.proposal.isAnswered && len(items) < maxProposals {
			owners, items = append(owners, l), append(items, l.proposal.item)
		}
	}
	return owners, items
}

func (k *isrKeeper) noteAnswer(l *Leadership, item *v1.AlterPartitionRequest_Item, reason string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case l.proposal == nil || l.proposal.item != item || reason == v1.ErrorReason_NOT_CONTROLLER.String():
	case reason == v1.ErrorReason_INELIGIBLE_REPLICA.String():
		l.setProposal(nil)
	default: // the stream will deliver a new partition epoch
		l.proposal.isAnswered = true
	}
}
