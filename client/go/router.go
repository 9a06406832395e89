package kvorum

import (
	"context"
	"errors"
	"hash/crc32"
	"sync"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// ErrNoOwner means that a key's topic does not exist, or that its partition is not assigned.
var ErrNoOwner = errors.New("kvorum: the key's partition has no owner")

// PartitionFor returns the CRC-32 of key modulo partitionCount, as the routers of all languages do.
// It returns -1 if there are no partitions.
func PartitionFor(key string, partitionCount int32) int32 {
	if partitionCount <= 0 {
		return -1
	}
	return int32(crc32.ChecksumIEEE([]byte(key)) % uint32(partitionCount))
}

// Router maps the keys of one topic to addresses. It can be behind, so a node must check that it
// serves a key, and its clients must retry.
type Router struct {
	life      context.Context
	end       context.CancelCauseFunc
	listeners sync.Map // its keys have the type wakeup

	mu        sync.RWMutex
	leaders   map[int32]int32  // by partition
	addresses map[int32]string // by broker id
}

// NewRouter waits until it has the metadata of a topic, which need not exist yet. ctx limits only this wait.
func (c *Client) NewRouter(ctx context.Context, topic string) (*Router, error) {
	r, loaded := &Router{}, make(wakeup, 1)
	r.life, r.end = context.WithCancelCause(c.life)
	filter := &v1.SubscribeFilter{Kinds: []string{"broker", "topic", "partition"}, TopicNames: []string{topic}}
	go func() {
		defer r.notify()
		r.end(c.follow(r.life, "router", filter, func(next *update) bool {
			r.apply(next)
			r.notify()
			loaded.notify()
			return true
		}))
	}()
	select {
	case <-loaded:
		return r, nil
	case <-ctx.Done():
		r.end(context.Cause(ctx))
	case <-r.life.Done():
	}
	return nil, context.Cause(r.life)
}

// Close stops the updates.
func (r *Router) Close() { r.end(errors.New("kvorum: the router is closed")) }

// Route returns the partition of key and the host:port of its owner. It fails with [ErrNoOwner], or
// with the error that has stopped the router. During an outage, it returns the last known owner.
func (r *Router) Route(key string) (partition int32, address string, err error) {
	if r.life.Err() != nil {
		return -1, "", context.Cause(r.life)
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	partition = PartitionFor(key, int32(len(r.leaders)))
	if leader, exists := r.leaders[partition]; exists && r.addresses[leader] != "" {
		return partition, r.addresses[leader], nil
	}
	return partition, "", ErrNoOwner
}

// owners returns the addresses that lead any partition.
func (r *Router) owners() map[string]bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	found := map[string]bool{}
	for _, leader := range r.leaders {
		found[r.addresses[leader]] = true
	}
	delete(found, "")
	return found
}

func (r *Router) notify() {
	for listener := range r.listeners.Range {
		listener.(wakeup).notify()
	}
}

func (r *Router) apply(next *update) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if next.isSnapshot {
		r.leaders, r.addresses = map[int32]int32{}, map[int32]string{}
	}
	for _, record := range next.records {
		switch record := record.Record.(type) {
		case *v1.MetadataRecord_RegisterBroker:
			r.addresses[record.RegisterBroker.BrokerId] = firstAddress(record.RegisterBroker.Endpoints)
		case *v1.MetadataRecord_UnregisterBroker:
			delete(r.addresses, record.UnregisterBroker.BrokerId)
		case *v1.MetadataRecord_Partition:
			r.leaders[record.Partition.PartitionIndex] = record.Partition.Leader
		case *v1.MetadataRecord_PartitionChange:
			r.leaders[record.PartitionChange.PartitionIndex] = record.PartitionChange.Leader
		case *v1.MetadataRecord_RemoveTopic:
			clear(r.leaders)
		}
	}
}
