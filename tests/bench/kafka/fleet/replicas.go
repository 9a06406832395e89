// The requests of leaders and replicas.

package main

import (
	"slices"
	"time"
)

// byTopic appends the array of topics, with their partitions, that both requests have.
func byTopic(body []byte, all []*partition, item func([]byte, *partition) []byte) []byte {
	groups := map[uuid][]*partition{}
	for _, q := range all {
		groups[q.topic] = append(groups[q.topic], q)
	}
	body = put(body, items(len(groups)))
	for id, group := range groups {
		body = put(body, id, items(len(group)))
		for _, q := range group {
			body = item(body, q)
		}
		body = put(body, done)
	}
	return body
}

// send occupies *slot with one request, and calls retry if any part of it fails.
func send(slot **link, key, version int16, body []byte, parse func(*reader, func()), retry func()) {
	l, ok := *slot, true
	*slot = nil
	add(l.name+" requests", 1)
	go func() {
		answered := l.ask(key, version, body, func(r *reader) int {
			code := r.i16()
			parse(r, func() { r.i32(); ok = !refused(l.name+" item", r.i16()) && ok })
			return code
		})
		if !answered || !ok {
			time.Sleep(100 * ms)
			locked(retry)
		}
		locked(func() { *slot = l })
	}()
}

// A follower is in sync as soon as it and the leader know of each other. A request adds one replica to each ISR.
func expandIsrs() {
	joining, byLeader := map[*partition]int{}, map[*process][]*partition{}
	for _, b := range brokers {
		if b.fenced || b.leaving || !b.run.alive() || b.run.brokerEpoch.Load() != b.registered {
			continue
		}
		for q := range b.missing {
			if q.isAltering || q.leader < 0 || b.run.applied.Load() < q.leaderChanged {
				continue
			}
			if p := find(q.leader).run; p.alive() && p.serving.Load() && p.alter != nil && p.applied.Load() >= max(q.changed, b.changed) {
				q.isAltering, joining[q], byLeader[p] = true, b.id, append(byLeader[p], q)
			}
		}
	}
	for p, all := range byLeader {
		body := byTopic(put(nil, p.id, p.brokerEpoch.Load()), all, func(b []byte, q *partition) []byte {
			b = put(b, q.index, q.leaderEpoch, items(len(q.isr)+1))
			for _, id := range append(slices.Clip(q.isr), joining[q]) {
				b = put(b, id, find(id).registered, done)
			}
			return put(b, int8(0), q.epoch, done)
		})
		send(&p.alter, 56, 3, put(body, done), func(r *reader, result func()) {
			r.each(func() { r.id(); r.each(func() { result(); r.skip(8); r.skip(4*r.items() + 5) }) })
		}, func() {
			for _, q := range all {
				q.isAltering = false
			}
		})
	}
}

func assignDirs() {
	if hasNewcomer.Swap(false) {
		isNew := make([]bool, firstID+len(brokers))
		for _, b := range brokers {
			if p := b.run; p.alive() && p.isCurrent.Load() && !hasTold[p] {
				isNew[b.id], hasTold[p] = true, true
			}
		}
		for _, all := range topics {
			for _, q := range all {
				q.checkDirs(func(b *broker) bool { return isNew[b.id] })
			}
		}
	}
	for _, b := range brokers {
		p := b.run
		if len(b.unassigned) == 0 || !p.alive() || !hasTold[p] || p.assign == nil || p.brokerEpoch.Load() <= 0 {
			continue
		}
		all, byDir := []*partition(nil), map[uuid][]*partition{}
		for q := range b.unassigned {
			if len(all) < 2250 && p.applied.Load() >= q.changed {
				all, byDir[b.dirFor(q)] = append(all, q), append(byDir[b.dirFor(q)], q)
				delete(b.unassigned, q)
			}
		}
		if all == nil {
			continue
		}
		body := put(nil, p.id, p.brokerEpoch.Load(), items(len(byDir)))
		for dir, group := range byDir {
			body = put(byTopic(put(body, dir), group, func(b []byte, q *partition) []byte { return put(b, q.index, done) }), done)
		}
		send(&p.assign, 73, 0, put(body, done), func(r *reader, result func()) {
			r.each(func() { r.id(); r.each(func() { r.id(); r.each(result) }) })
		}, func() {
			for _, q := range all {
				if topics[q.topic] != nil && slices.Contains(q.replicas, b.id) {
					b.unassigned[q] = true
				}
			}
		})
	}
}
