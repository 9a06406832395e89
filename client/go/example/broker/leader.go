package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

const (
	idleInterval = 500 * time.Millisecond // between the leader's calls while there is nothing to copy
	retryPause   = 50 * time.Millisecond
	maxLag       = 2 * time.Second // after this time without a successful call, a follower leaves the ISR
)

var errUnavailable = errors.New("the partition is changing leaders or has too few in-sync replicas; try again")

// leader is the state of one leadership. The replica's mutex guards it.
type leader struct {
	*kvorum.Leadership
	*replica
	id      int32
	start   int64           // the log's end at the election; earlier leaders acknowledged nothing beyond it
	matched map[int32]int64 // for each follower, how many messages are known to equal the leader's
	// All required replicas have the messages below the high watermark, so every later leader has them too.
	highWatermark int64
	progress      chan struct{} // is closed and replaced when the log or the high watermark grows
}

// lead runs for as long as Kvorum's metadata names this broker as the partition's leader.
func (b *broker) lead(ctx context.Context, leadership *kvorum.Leadership) error {
	log.Printf("leading %s/%d in epoch %d", leadership.Topic, leadership.Partition, leadership.Epoch)
	l := &leader{Leadership: leadership, replica: b.store.replica(leadership.TopicID, leadership.Partition),
		id: b.id, matched: map[int32]int64{}, progress: make(chan struct{})}
	l.Lock()
	l.start, l.leader = l.end(), l
	l.Unlock()

	var copiers sync.WaitGroup
	defer copiers.Wait()
	for hasCopier := map[int32]bool{b.id: true}; ctx.Err() == nil; {
		changed := l.Changed()
		l.Recovered() // after an unclean election, this log needs no repair and the followers adopt it
		for _, id := range l.State().Replicas {
			if !hasCopier[id] {
				hasCopier[id] = true
				copiers.Go(func() { b.copyTo(ctx, l, id) })
			}
		}
		l.Lock()
		l.advance() // the ISR may have shrunk
		l.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// copyTo replicates the log to one follower, and reports whether that belongs in the ISR.
func (b *broker) copyTo(ctx context.Context, l *leader, follower int32) {
	url := fmt.Sprintf("/topics/%s/%d/replica", l.Topic, l.Partition)
	for next, lastSuccess := l.start, time.Now(); ; {
		request, progress, ok := l.batchFrom(next)
		if !ok {
			return
		}
		var response appendResponse
		err := call(ctx, maxLag, "POST", b.node.Metadata().Brokers[follower].Address, url, request, &response)
		switch {
		case err != nil:
			if time.Since(lastSuccess) >= maxLag {
				l.Lagging(follower)
			}
			time.Sleep(retryPause)
		case !response.Matches:
			next = response.Next
		default:
			next, lastSuccess = response.Next, time.Now()
			if hasEverything := l.noteMatch(follower, response); hasEverything {
				select {
				case <-progress:
				case <-ctx.Done():
				case <-time.After(idleInterval):
				}
			}
		}
	}
}

// batchFrom fails after the leadership has ended, because the log can then have another leader's messages.
func (l *leader) batchFrom(offset int64) (request appendRequest, progress <-chan struct{}, ok bool) {
	l.Lock()
	defer l.Unlock()
	if l.Context().Err() != nil {
		return request, nil, false
	}
	return appendRequest{TopicID: l.TopicID, LeaderEpoch: l.Epoch, From: offset, PreviousEpoch: l.epochAt(offset - 1),
		Messages: l.read(offset, l.end())}, l.progress, true
}

func (l *leader) noteMatch(follower int32, response appendResponse) (hasEverything bool) {
	l.Lock()
	defer l.Unlock()
	l.matched[follower] = response.Next
	// The mutex stops the high watermark until the follower is a required replica.
	if response.Next >= max(l.highWatermark, l.start) {
		l.CaughtUp(follower, response.BrokerEpoch)
	}
	l.advance()
	return response.Next == l.end()
}

// advance raises the high watermark. The caller holds the mutex.
func (l *leader) advance() {
	required, ok := l.RequiredReplicas()
	if !ok {
		return
	}
	l.matched[l.id] = l.end()
	shortest := l.end()
	for _, id := range required {
		shortest = min(shortest, l.matched[id])
	}
	if shortest > l.highWatermark {
		l.highWatermark = shortest
		l.notify()
	}
}

func (l *leader) notify() {
	close(l.progress)
	l.progress = make(chan struct{})
}

// produce appends a message, and returns its offset once it is below the high watermark.
func (l *leader) produce(ctx context.Context, text string) (int64, error) {
	l.Lock()
	defer l.Unlock()
	if _, ok := l.RequiredReplicas(); !ok {
		return 0, errUnavailable
	}
	offset := l.end()
	l.append(message{l.Epoch, text})
	l.notify()
	for l.advance(); l.highWatermark <= offset; {
		if ctx.Err() != nil || l.Context().Err() != nil {
			return 0, errors.New("the message is not acknowledged, but may still be delivered")
		}
		progress := l.progress
		l.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
		case <-l.Context().Done():
		}
		l.Lock()
	}
	return offset, nil
}

// committed returns the first committed messages from an offset, and the high watermark. A new leader
// fails until its high watermark covers all that earlier leaders may have acknowledged.
func (l *leader) committed(offset int64) (messages []message, highWatermark int64, err error) {
	l.Lock()
	defer l.Unlock()
	if l.Context().Err() != nil || l.highWatermark < l.start {
		return nil, 0, errUnavailable
	}
	return l.read(offset, l.highWatermark), l.highWatermark, nil
}
