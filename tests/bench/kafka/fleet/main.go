// Simulates a fleet of Kafka brokers toward three controllers on loopback. simulated_brokers.py drives it: each line of input
// is a command, and each answer is a line of JSON.
//
// A broker has its own address and port, and a stock broker's connections, default timeouts and retries. It walks over
// the batches that it fetches, and applying them takes no time. One more fetcher, the watcher, decodes the log for all.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const ms, second = time.Millisecond, time.Second
const firstID, firstController, notController = 1001, 9001, 41

var (
	brokerPort   = flag.Int("port", 0, "each broker listens on this port of its own loopback address")
	controllers  = flag.String("controllers", "", "the addresses of controllers 9001 to 9003")
	tlsDirectory = flag.String("tls", "", "use TLS, with tls.crt, tls.key and ca.crt from this directory")
	clusterID    = flag.String("cluster", "", "the cluster's id")
	count        = flag.Int("brokers", 30, "in three racks")
	dirCount     = flag.Int("dirs", 1, "log directories of a broker")
	maxBytes     = flag.Int("fetch", 1<<20, "bytes in a fetch: 8 MiB until Kafka 4.2, then 1 MiB")
	patience     = flag.Duration("patience", 120*second, "for one command")
)

var statsLock sync.Mutex
var stats = map[string]int{}

func add(name string, n int) { statsLock.Lock(); stats[name] += n; statsLock.Unlock() }
func peak(name string, n int) {
	statsLock.Lock()
	stats[name] = max(stats[name], n)
	statsLock.Unlock()
}
func since(t time.Time) int { return int(time.Since(t) / ms) }
func refused(api string, code int) bool {
	if code != 0 {
		add(fmt.Sprintf("%s error %d", api, code), 1)
	}
	return code != 0
}

var deadline time.Time

func until(holds func() bool) (ok bool) {
	for start := time.Now(); time.Now().Before(deadline); time.Sleep(ms + min(time.Since(start)/100, 20*ms)) {
		if locked(func() { ok = holds() }); ok {
			break
		}
	}
	return
}
func every(holds func(*broker) bool) bool {
	return !slices.ContainsFunc(brokers, func(b *broker) bool { return !holds(b) })
}
func hasAll(b *broker) bool { return !b.run.alive() || b.run.applied.Load() >= lastChange }
func isSettled(b *broker) bool {
	if p := b.run; p.alive() {
		return p.serving.Load() && !p.stopping.Load() && !b.fenced && b.registered == p.brokerEpoch.Load() && hasAll(b) &&
			len(b.missing)+len(b.unassigned) == 0 && p.assign != nil
	}
	return b.fenced
}

// write sends one admin request about the names from prefix+first on, and returns how many items succeeded.
func write(l *link, what, prefix string, first, n, partitions int) (good int) {
	body := put(nil, items(n))
	for i := first; i < first+n; i++ {
		switch name := fmt.Sprint(prefix, i); what {
		case "create":
			body = put(body, name, partitions, int16(3), items(0), items(0), done)
		case "delete":
			body = put(body, name)
		case "config":
			body = put(body, int8(2), name, items(1), "retention.ms", int8(0), fmt.Sprint(time.Now().UnixMicro()), done, done)
		case "allow", "revoke":
			body = put(body, int8(2), name, int8(3), fmt.Sprint("User:u", i/10), "*", int8(3), int8(3), done)
		}
	}
	ask := func(key, version int16, body []byte, startsWithName bool, rest func(*reader)) {
		l.ask(key, version, put(body, done), func(r *reader) (worst int) {
			r.each(func() {
				if startsWithName {
					r.skipString()
				}
				code := r.i16()
				if worst = max(worst, code); code == 0 || code == 36 { // the topic exists, because an answer was lost
					good++
				}
				r.skipString()
				rest(r)
			})
			return
		})
	}
	switch what {
	case "create":
		ask(19, 6, put(body, 60000, false), true, func(r *reader) { r.skip(6); r.each(func() { r.skipString(); r.skipString(); r.skip(3) }) })
	case "delete":
		ask(20, 5, put(body, 60000), true, func(*reader) {})
	case "config":
		ask(44, 1, put(body, false), false, func(r *reader) { r.skip(1); r.skipString() })
	case "allow":
		ask(30, 3, body, false, func(*reader) {})
	case "revoke":
		ask(31, 3, body, false, func(r *reader) {
			r.each(func() {
				for _, gap := range []int{2, 1, 1, 0} {
					r.skip(gap)
					r.skipString()
				}
				r.skip(2)
			})
		})
	}
	return
}

type command struct {
	Do, Prefix                              string
	Brokers                                 []int // by index
	First, Count, Each, Partitions, Clients int   // a write has Count items, and Each in a request
	GapMs                                   int   // between the starts of two requests or brokers
	Gently, Empty, Unclean                  bool  // Gently: every broker fetches a write before the next is sent
}

func (c command) execute(admins []*link) bool {
	switch c.Do {
	case "start", "kill", "stop":
		for _, i := range c.Brokers {
			if b := brokers[i]; c.Do == "start" {
				b.start(!c.Empty, !c.Unclean)
			} else if c.Do == "kill" {
				b.run.kill()
			} else {
				b.run.stopping.Store(true)
				b.run.wake <- true
			}
			time.Sleep(time.Duration(c.GapMs) * ms)
		}
		return true
	case "settle": // exactly the running brokers are unfenced and in sync, and they have fetched all changes
		return until(func() bool { return every(isSettled) })
	case "stats":
		return true
	}
	var next, good atomic.Int64
	var clients sync.WaitGroup
	start, before := time.Now(), 0
	locked(func() { before = changes })
	isKnown := func() bool { return changes >= before+int(good.Load()) && every(hasAll) }
	for _, l := range admins[:max(c.Clients, 1)] {
		clients.Add(1)
		go func() {
			defer clients.Done()
			for i := int(next.Add(1) - 1); i*c.Each < c.Count && time.Now().Before(deadline); i = int(next.Add(1) - 1) {
				time.Sleep(time.Until(start.Add(time.Duration(i*c.GapMs) * ms)))
				good.Add(int64(write(l, c.Do, c.Prefix, c.First+i*c.Each, min(c.Each, c.Count-i*c.Each), c.Partitions)))
				if c.Gently {
					until(isKnown)
				}
			}
		}()
	}
	clients.Wait()
	return until(isKnown) && int(good.Load()) == c.Count
}

func main() {
	flag.Parse()
	for i := range min(*count, 2000) {
		b := find(0)
		b.id, b.ip, b.fenced, b.dirs = firstID+i, net.IPv4(127, 77, byte(i/250), byte(1+i%250)), true, nil
		for range *dirCount {
			b.dirs = append(b.dirs, newID())
		}
		brokers = append(brokers, b)
	}
	watcher = &process{broker: &broker{id: firstID - 1, ip: net.IPv4(127, 0, 0, 1), dirs: []uuid{newID()}}}
	go watcher.fetchLoop("watcher", 30*second, 8<<20)
	for _, duty := range []func(){expandIsrs, assignDirs} {
		go func() {
			for {
				start := time.Now()
				locked(duty)
				time.Sleep(100*ms + min(3*time.Since(start), 400*ms))
			}
		}()
	}
	admins := make([]*link, 32)
	for i := range admins {
		admins[i] = watcher.link("admin", 60*second)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		c := command{Count: 1, Each: 1}
		must(json.Unmarshal(lines.Bytes(), &c))
		deadline = time.Now().Add(*patience)
		answer := map[string]any{"ok": c.execute(admins), "leader": watcher.leader.Load()}
		locked(func() {
			fenced := 0
			for _, b := range brokers {
				if b.fenced && b.run.alive() {
					fenced++
				}
			}
			answer["state"] = fmt.Sprintf("%d running brokers are fenced, %d partitions have no leader, %d ISRs are short", fenced, leaderless, short)
		})
		if c.Do == "stats" {
			statsLock.Lock()
			answer["stats"], stats = stats, map[string]int{}
			statsLock.Unlock()
		}
		json.NewEncoder(os.Stdout).Encode(answer)
	}
}
