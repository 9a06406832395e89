// The metadata, as the watcher has read it.

package main

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
)

type partition struct {
	topic                             uuid
	index, leader, leaderEpoch, epoch int
	replicas, isr                     []int
	dirs                              []uuid
	changed, leaderChanged            int64
	isAltering                        bool
}

var (
	imageLock         sync.Mutex
	brokers           []*broker
	watcher           *process
	topics            = map[uuid][]*partition{}
	uncommitted       [][]byte
	short, leaderless int   // partitions
	changes           int   // records of topics, configs and ACLs
	lastChange        int64 // the offset after the last record that is not a no-op
	hasNewcomer       atomic.Bool
	hasTold           = map[*process]bool{}
)

func locked(work func()) { imageLock.Lock(); defer imageLock.Unlock(); work() }
func find(id int) *broker {
	if id >= firstID && id < firstID+len(brokers) {
		return brokers[id-firstID]
	}
	return &broker{missing: map[*partition]bool{}, unassigned: map[*partition]bool{}, dirs: []uuid{{}}}
}
func (b *broker) dirFor(q *partition) uuid { return b.dirs[(q.index+int(q.topic[9]))%len(b.dirs)] }

// tally adds the partition to the counts, or removes it if sign is -1.
func (q *partition) tally(sign int) {
	if q.leader < 0 {
		leaderless += sign
	}
	if len(q.isr) < len(q.replicas) {
		short += sign
		for _, id := range q.replicas {
			if inSync := slices.Contains(q.isr, id); !inSync && sign > 0 {
				find(id).missing[q] = true
			} else if !inSync {
				delete(find(id).missing, q)
			}
		}
	}
}

// A broker reports a replica's directory when it first sees the replica, if the metadata names another one.
func (q *partition) checkDirs(isNewTo func(*broker) bool) {
	for i, id := range q.replicas {
		if b := find(id); isNewTo(b) && q.dirs[i] != b.dirFor(q) {
			b.unassigned[q] = true
		}
	}
}
func dropTopic(id uuid) {
	for _, q := range topics[id] {
		q.tally(-1)
		for _, id := range q.replicas {
			delete(find(id).unassigned, q)
		}
	}
	delete(topics, id)
}
func (b *broker) setFenced(fenced bool) {
	if p := b.run; fenced && !b.fenced && p.alive() && !p.stopping.Load() && p.brokerEpoch.Load() == b.registered {
		add("healthy brokers fenced", 1)
	}
	b.fenced = fenced
}

func applyBatch(batch []byte, isSnapshot bool) {
	if batch[22]&32 != 0 {
		return // control records
	}
	all, offset := reader{b: batch[57:]}, int64(binary.BigEndian.Uint64(batch))
	for range all.i32() {
		if offset++; isSnapshot {
			offset = watcher.end
		}
		r := reader{b: all.take(all.uvar() / 2)}
		for range 6 { // attributes, time, offset, null key, size and frame version
			r.uvar()
		}
		switch kind, _ := r.uvar(), r.uvar(); kind {
		case 0: // RegisterBroker
			b := find(r.i32())
			r.skip(17)
			if epoch := r.i64(); epoch != b.registered {
				b.registered, b.fenced = epoch, true
			}
			r.each(func() { r.skipString(); r.skipString(); r.skip(4) })
			r.each(func() { r.skipString(); r.skip(4) })
			r.skipString()
			b.setFenced(r.i8() == 1)
			b.leaving, b.changed = r.i8() == 1, offset
		case 17: // BrokerRegistrationChange
			b, _ := find(r.i32()), r.i64()
			b.changed = offset
			r.tags(func(tag int) {
				if tag == 0 {
					b.setFenced(r.i8() == 1)
				}
				b.leaving = b.leaving || tag == 1
			})
		case 3: // Partition
			q := &partition{index: r.i32(), topic: r.id(), replicas: list(&r, r.i32), isr: list(&r, r.i32), changed: offset}
			_, _, q.leader, q.leaderEpoch, q.epoch, q.dirs = list(&r, r.i32), list(&r, r.i32), r.i32(), r.i32(), r.i32(), list(&r, r.id)
			known := topics[q.topic]
			known = append(known, make([]*partition, max(0, q.index+1-len(known)))...)
			known[q.index], topics[q.topic] = q, known
			q.tally(1)
			q.checkDirs(func(*broker) bool { return true })
		case 5: // PartitionChange
			index := r.i32()
			q := topics[r.id()][index]
			q.tally(-1)
			r.tags(func(tag int) {
				switch tag {
				case 0:
					q.isr = list(&r, r.i32)
				case 1:
					q.leader, q.leaderEpoch, q.leaderChanged = r.i32(), q.leaderEpoch+1, offset
				case 2:
					q.replicas = list(&r, r.i32)
				case 8:
					q.dirs = list(&r, r.id)
				}
			})
			q.epoch, q.changed, q.isAltering = q.epoch+1, offset, false
			q.tally(1)
		case 9: // RemoveTopic
			dropTopic(r.id())
			changes++
		case 2, 4, 18, 19:
			changes++
		case 20:
			continue
		}
		lastChange = offset
	}
	peak("most leaderless", leaderless)
}
func replay(batches [][]byte, end, committed int64) {
	base := func(batch []byte) int64 { return int64(binary.BigEndian.Uint64(batch)) }
	uncommitted = slices.DeleteFunc(append(uncommitted, batches...), func(batch []byte) bool { return base(batch) >= end })
	for ; len(uncommitted) > 0 && base(uncommitted[0]) < committed; uncommitted = uncommitted[1:] {
		add("log bytes", len(uncommitted[0]))
		add("log batches", 1)
		locked(func() { applyBatch(uncommitted[0], false) })
	}
}
func loadSnapshot(bytes []byte) {
	imageLock.Lock()
	defer imageLock.Unlock()
	for id := range topics {
		dropTopic(id)
	}
	for uncommitted = nil; len(bytes) > 0; {
		size := 12 + binary.BigEndian.Uint32(bytes[8:])
		applyBatch(bytes[:size], true)
		bytes = bytes[size:]
	}
}
