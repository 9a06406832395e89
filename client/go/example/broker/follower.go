package main

import (
	"encoding/json/v2"
	"net/http"
	"uuid"
)

// appendRequest carries a part of the leader's log. Each epoch has one leader, so two logs are equal up
// to any offset at which their messages have the same epoch.
type appendRequest struct {
	TopicID       uuid.UUID
	LeaderEpoch   int32
	From          int64 // the offset of the first message
	PreviousEpoch int32 // of the message before it, or -1
	Messages      []message
}

type appendResponse struct {
	Matches     bool  // the follower's log equals the leader's below Next
	Next        int64 // the offset from which the leader should send
	BrokerEpoch int64 // identifies the follower's process
}

// follow stores the leader's messages, and answers once they are on disk.
func (b *broker) follow(p partition, r *http.Request) (any, error) {
	var request appendRequest
	if err := json.UnmarshalRead(r.Body, &request); err != nil || request.From < 0 || request.TopicID != p.topicID {
		return nil, refuse(http.StatusBadRequest, "the body is not a part of this partition's log")
	}
	replica := b.store.replica(p.topicID, p.index)
	replica.Lock()
	defer replica.Unlock()

	// Refusing other epochs keeps a deposed leader from completing a write. The metadata is read under the
	// mutex, and must include this process's registration, so it is newer than all that the log has seen.
	metadata, brokerEpoch := b.node.Metadata(), b.node.Epoch()
	state := metadata.Topics[p.topic].Partitions[p.index]
	if metadata.Brokers[b.id].Epoch != brokerEpoch || state.Leader == b.id || request.LeaderEpoch != state.LeaderEpoch {
		return nil, refuse(http.StatusConflict, "this broker does not follow leader epoch %d", request.LeaderEpoch)
	}

	if request.From > replica.end() {
		return appendResponse{Next: replica.end()}, nil
	}
	if replica.epochAt(request.From-1) != request.PreviousEpoch {
		return appendResponse{Next: replica.startOfEpochAt(request.From - 1)}, nil
	}
	// Only a conflict truncates the log, because a delayed request must not remove later messages.
	for i, next := range request.Messages {
		if offset := request.From + int64(i); replica.epochAt(offset) != next.Epoch {
			if offset < replica.end() {
				replica.truncate(offset)
			}
			replica.append(request.Messages[i:]...)
			break
		}
	}
	return appendResponse{Matches: true, Next: request.From + int64(len(request.Messages)), BrokerEpoch: brokerEpoch}, nil
}
