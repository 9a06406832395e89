// A broker's registration, heartbeats and fetches.

package main

import (
	"fmt"
	"io"
	mrand "math/rand"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A disk holds what a broker's Raft client stores.
type disk struct {
	end              int64
	lastEpoch, epoch int
}
type broker struct {
	id   int
	ip   net.IP
	dirs []uuid
	// Under imageLock:
	run                 *process
	registered, changed int64 // the broker epoch in the log, and the offset of the last change to that registration
	fenced, leaving     bool
	missing, unassigned map[*partition]bool // its replicas outside the ISR, and those whose directory is not reported yet
}
type process struct {
	*broker
	disk
	leader, applied, brokerEpoch       atomic.Int64
	dead, serving, stopping, isCurrent atomic.Bool
	wake, fetchEnded                   chan bool
	sockets                            sync.Map
	alter, assign                      *link // nil while in use
}

func (p *process) alive() bool { return p != nil && !p.dead.Load() }
func (p *process) keep(socket io.Closer) {
	if p.sockets.Store(socket, true); !p.alive() {
		socket.Close()
	}
}
func (p *process) kill() {
	p.dead.Store(true)
	p.sockets.Range(func(socket, _ any) bool { socket.(io.Closer).Close(); return true })
}
func (p *process) link(name string, timeout time.Duration) *link {
	return &link{owner: p, name: name, timeout: timeout}
}
func (b *broker) start(keepsMetadata, isClean bool) {
	p, previous := &process{broker: b, wake: make(chan bool, 1), fetchEnded: make(chan bool)}, int64(-1)
	p.alter, p.assign = p.link("AlterPartition", 30*second), p.link("AssignReplicasToDirs", 30*second)
	if old := b.run; old != nil {
		if <-old.fetchEnded; keepsMetadata {
			p.disk = old.disk
		}
		if isClean {
			previous = old.brokerEpoch.Load()
		}
	}
	locked(func() { b.run = p })
	go p.fetchLoop("fetch", 2*second, *maxBytes)
	go p.lifecycle(previous)
}

func (p *process) lifecycle(previous int64) {
	l := p.link("registration", 2*second)
	body := put(nil, p.id, *clusterID, newID(), items(1), "PLAINTEXT", p.ip.String(), uint16(*brokerPort), int16(0), done,
		items(7), "metadata.version", int16(7), int16(33), done)
	for _, name := range strings.Fields("kraft group transaction eligible.leader.replicas share streams") {
		body = put(body, name+".version", int16(0), int16(2), done)
	}
	body = put(body, fmt.Sprint("rack", (p.id-firstID)%3), false, items(len(p.dirs)), p.dirs, previous, done)
	for p.alive() && !l.ask(62, 4, body, func(r *reader) int { code := r.i16(); p.brokerEpoch.Store(r.i64()); return code }) {
		time.Sleep(2 * second)
	}
	l.name = "heartbeat"
	for recovered, hasAsked := false, false; p.alive(); {
		var caughtUp, fenced, mayStop bool
		start, pause, ready, stopping := time.Now(), 2*second, recovered && p.isCurrent.Load(), p.stopping.Load()
		ok := l.ask(63, 1, put(nil, p.id, p.brokerEpoch.Load(), p.applied.Load()-1, !ready, stopping, done), func(r *reader) int {
			code := r.i16()
			caughtUp, fenced, mayStop = r.i8() == 1, r.i8() == 1, r.i8() == 1
			return code
		})
		peak("longest heartbeat ms", since(start))
		switch {
		case !ok:
		case stopping && mayStop:
			p.kill()
		case stopping && !hasAsked:
			hasAsked, pause = true, 50*ms
		case !ready: // a starting broker polls this fast
			recovered, pause = caughtUp, 10*ms
		case !fenced && !p.serving.Load():
			p.listen()
		}
		due := time.Now().Add(pause)
		select {
		case <-p.wake:
		case <-time.After(pause):
			peak("driver late ms", since(due))
		}
	}
}

func (p *process) listen() {
	port, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: p.ip, Port: *brokerPort})
	must(err)
	p.keep(port)
	p.serving.Store(true)
	go func() {
		for conn, err := port.Accept(); err == nil; conn, err = port.Accept() {
			conn.Close()
		}
	}()
}

// fetchLoop follows the leader. After a failure it sends one Fetch to a random controller, on another connection.
func (p *process) fetchLoop(name string, timeout time.Duration, limit int) {
	defer close(p.fetchEnded)
	links := []*link{p.link(name, timeout), p.link(name, timeout), p.link(name, timeout), p.link(name, timeout)}
	var snapshot disk // end is 0 unless one is being downloaded
	var position int64
	var download []byte
	committed, failed := int64(-1), false
	noteLeader := func(r *reader) {
		if leader, epoch := r.i32(), r.i32(); epoch > p.epoch || epoch == p.epoch && leader > 0 && p.leader.Load() <= 0 {
			if p == watcher && leader > 0 {
				add("elections", 1)
			}
			p.epoch, snapshot = epoch, disk{}
			p.leader.Store(int64(leader))
		}
	}
	for p.alive() {
		l, node, code, ok := links[0], int(p.leader.Load()), 0, false
		if failed || node <= 0 {
			node = firstController + mrand.Intn(3)
			l = links[1+node-firstController]
		}
		if snapshot.end > 0 && l == links[0] {
			var size, got int64
			var chunk []byte
			ok = l.call(node, 59, 1, put(nil, p.id, limit, items(1), "__cluster_metadata", items(1), 0, p.epoch, snapshot.end,
				snapshot.lastEpoch, done, position, done, done, uvar(1), uvar(0), put(nil, *clusterID)), func(r *reader) {
				if code = r.i16(); code != 0 {
					return
				}
				r.skip(1 + 19 + 1 + 4)
				code = r.i16()
				r.skip(13)
				size, _, got = r.i64(), r.i64(), int64(r.items())
				if p == watcher {
					chunk = slices.Clone(r.take(int(got)))
				} else {
					r.skip(int(got))
				}
				r.tags(func(int) { noteLeader(r) })
			})
			if ok && code == 98 {
				add("snapshots withdrawn", 1)
				snapshot, code = disk{}, 0
			} else if ok && code == 0 && snapshot.end > 0 {
				if download, position = append(download, chunk...), position+got; position == size {
					p.end, p.lastEpoch, committed, snapshot = snapshot.end, snapshot.lastEpoch, snapshot.end, disk{}
					peak("snapshot bytes", int(size))
					if p == watcher {
						loadSnapshot(download)
					}
				}
			}
		} else {
			next, mark, batches := p.disk, int64(-1), [][]byte(nil)
			ok = l.call(node, 1, 18, put(nil, 500, 0, limit, int8(0), 0, -1, items(1), uuid{15: 1}, items(1), 0, p.epoch, p.end,
				p.lastEpoch, int64(-1), 0, uvar(2), uvar(0), p.dirs[0][:], uvar(1), put(nil, committed), done, items(0), "",
				uvar(2), uvar(0), put(nil, *clusterID), uvar(1), put(nil, p.id, int64(-1), done)), func(r *reader) {
				if code = r.i16(); code != 0 {
					return
				}
				r.skip(4 + 1 + 16 + 1 + 4)
				code, mark = r.i16(), r.i64()
				r.skip(16 + 1 + 4)
				left := r.items()
				for left >= 27 {
					head := reader{b: r.take(27)}
					whole := head.b
					base, rest, epoch := head.i64(), head.i32()-15, head.i32()
					if left -= 27; rest > left {
						break // KRaft may cut the last batch
					}
					head.skip(7)
					next.end, next.lastEpoch, left = base+int64(head.i32())+1, epoch, left-rest
					if p == watcher {
						batch := slices.Clone(whole)
						batches = append(batches, append(batch, r.take(rest)...))
					} else {
						r.skip(rest)
					}
				}
				r.skip(left)
				r.tags(func(tag int) {
					switch tag {
					case 0: // the logs diverge
						next.lastEpoch, next.end, mark = r.i32(), min(p.end, r.i64()), -1
					case 1:
						noteLeader(r)
					case 2:
						snapshot, position, download, mark = disk{end: r.i64(), lastEpoch: r.i32()}, 0, nil, -1
						add("snapshot downloads", 1)
					}
				})
			})
			if add("fetches", 1); ok && code == 0 {
				p.end, p.lastEpoch, committed = next.end, next.lastEpoch, max(committed, min(mark, next.end))
				if p == watcher {
					replay(batches, p.end, committed)
				} else if mark >= 0 && !p.isCurrent.Swap(true) {
					hasNewcomer.Store(true)
				}
			}
		}
		p.applied.Store(max(committed, 0))
		isRedirect := code == 6 || code == 74 || code == 75
		if failed = !ok || code != 0 && !isRedirect; !ok {
			time.Sleep(50 * ms)
		} else if failed || p.leader.Load() <= 0 || code == 75 {
			time.Sleep(20 * ms)
		}
	}
}
