package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	v1 "kvorum/v1"
)

const (
	callTimeout       = 2 * time.Second
	heartbeatInterval = 500 * time.Millisecond
)

type response interface{ GetHeader() *v1.ResponseHeader }

// callLeader tries the controllers in turn until the leader answers. Every call of a broker's
// session is safe to repeat.
func callLeader[R response](ctx context.Context, b *broker,
	send func(context.Context, v1.BrokerServiceClient) (R, error)) (R, error) {
	for {
		asked := b.leader.Load()
		attempt, cancel := context.WithTimeout(ctx, callTimeout)
		answer, err := send(attempt, v1.NewBrokerServiceClient(b.controllers[asked]))
		cancel()
		if err == nil {
			b.generation.Store(answer.GetHeader().GetCommitted().GetGeneration())
		}
		if err == nil || isFinal(err) || ctx.Err() != nil {
			return answer, err
		}
		b.leader.CompareAndSwap(asked, (asked+1)%int32(len(b.controllers)))
		time.Sleep(retryPause)
	}
}

func (b *broker) register(ctx context.Context) error {
	request := &v1.RegisterBrokerRequest{BrokerId: b.id, IncarnationId: make([]byte, 16),
		Endpoints: []*v1.Endpoint{{Name: "PLAINTEXT", Host: "localhost", Port: 9092}}}
	if _, err := rand.Read(request.IncarnationId); err != nil {
		return err
	}
	answer, err := callLeader(ctx, b,
		func(ctx context.Context, leader v1.BrokerServiceClient) (*v1.RegisterBrokerResponse, error) {
			return leader.RegisterBroker(ctx, request)
		})
	if err == nil {
		b.epoch.Store(answer.BrokerEpoch)
		fmt.Printf("registered broker %d with epoch %d\n", b.id, answer.BrokerEpoch)
	}
	return err
}

// appliedOffset returns 0 for a position from before a restore, which belongs to another log.
func (b *broker) appliedOffset() int64 {
	if position := b.position.Load(); position.GetGeneration() == b.generation.Load() {
		return position.GetOffset()
	}
	return 0
}

// hold is an open HoldSession call, by which the leader notices at once that this process has died.
type hold struct {
	context.Context // done when the call has ended
	cancel          context.CancelFunc
	leader          int32
}

// keepHold returns current if it is still open at the leader, and otherwise replaces it.
func (b *broker) keepHold(current *hold) *hold {
	next := &hold{leader: b.leader.Load()}
	if current != nil {
		if current.Err() == nil && current.leader == next.leader {
			return current
		}
		current.cancel()
	}
	next.Context, next.cancel = context.WithCancel(context.Background())
	go func() {
		defer next.cancel()
		// The next heartbeat finds out why the call has ended.
		_, _ = v1.NewBrokerServiceClient(b.controllers[next.leader]).HoldSession(next,
			&v1.HoldSessionRequest{BrokerId: b.id, BrokerEpoch: b.epoch.Load()})
	}()
	return next
}

// sendHeartbeats returns nil when the controller allows the broker to exit.
func (b *broker) sendHeartbeats() error {
	for held := b.keepHold(nil); ; held = b.keepHold(held) {
		isLeaving := b.leaving.Err() != nil
		answer, err := callLeader(context.Background(), b,
			func(ctx context.Context, leader v1.BrokerServiceClient) (*v1.HeartbeatResponse, error) {
				return leader.Heartbeat(ctx, &v1.HeartbeatRequest{BrokerId: b.id, BrokerEpoch: b.epoch.Load(),
					AppliedOffset: b.appliedOffset(), WantShutdown: isLeaving})
			})
		switch reason := errorInfo(err).GetReason(); {
		case reason == "STALE_BROKER_EPOCH" || reason == "BROKER_ID_NOT_REGISTERED":
			if err := b.register(context.Background()); err != nil {
				return err
			}
		case err != nil && reason != "INVALID_REQUEST": // after a recovery, until a snapshot arrives
			return err
		case answer.GetShouldShutdown():
			return nil
		case answer.GetIsFenced() || isLeaving:
			time.Sleep(2 * retryPause)
		default:
			time.Sleep(heartbeatInterval)
		}
	}
}

// acknowledge sends one call at a time, so commits that are applied meanwhile share the next one.
func (b *broker) acknowledge() {
	for range b.applied {
		// If this call is refused, the next heartbeat is refused too and handles the error.
		_, _ = callLeader(context.Background(), b,
			func(ctx context.Context, leader v1.BrokerServiceClient) (*v1.AcknowledgeMetadataResponse, error) {
				return leader.AcknowledgeMetadata(ctx, &v1.AcknowledgeMetadataRequest{
					BrokerId: b.id, BrokerEpoch: b.epoch.Load(), AppliedOffset: b.appliedOffset()})
			})
	}
}

// maintainIsrs repeats the changes until the metadata shows their result, so it can ignore errors.
func (b *broker) maintainIsrs() {
	for range time.Tick(heartbeatInterval) {
		if request := b.isrChanges.Load(); len(request.GetPartitions()) > 0 {
			ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
			_, _ = v1.NewTopicServiceClient(b.controllers[b.leader.Load()]).AlterPartition(ctx, request)
			cancel()
		}
	}
}
