package main

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

const (
	loopsSet            = "loops"
	connectionsOfMember = 16
	pageKeys            = 500

	maxThreadPercent = 35
	maxCPUGrowth     = 1.15
	minPageSpeedup   = 1.4
)

// loopsRow compares one etcd loop with several.
type loopsRow struct {
	name    string
	options cluster.Options // with the higher number of loops
	measure func(*trial) loopsSample
	// check returns the target that the medians miss, or an empty string.
	check func(one, several loopsSample) string
}

type loopsSample struct {
	rate, microsPerCall float64
	threadPercent       float64 // the highest share that one thread has of its member's CPU time
}

func loopsRows() []loopsRow {
	spread := func(name string, measure func(*trial) loopsSample) loopsRow {
		return loopsRow{name, cluster.Options{TLS: true, Loops: 4}, measure, func(one, several loopsSample) string {
			if several.threadPercent > maxThreadPercent {
				return fmt.Sprintf("a thread has more than %d%%", maxThreadPercent)
			}
			if several.microsPerCall > maxCPUGrowth*one.microsPerCall {
				return fmt.Sprintf("the CPU time is more than %.2f times that of one loop", maxCPUGrowth)
			}
			return ""
		}}
	}
	return []loopsRow{
		spread("spread-gets", (*trial).spreadGets), spread("spread-pages", (*trial).spreadPages),
		spread("spread-watches", (*trial).spreadWatches), spread("spread-handshakes", (*trial).spreadHandshakes),
		{"discarded-pages", cluster.Options{Size: 1, Loops: 2}, (*trial).discardedPages, func(one, several loopsSample) string {
			if several.rate < minPageSpeedup*one.rate {
				return fmt.Sprintf("the rate is less than %.1f times that of one loop", minPageSpeedup)
			}
			return ""
		}},
	}
}

// loadThreads is like load, and also finds the busiest thread.
func (t *trial) loadThreads(callers int, call func(caller int) error, finish func()) loopsSample {
	var before []map[string]time.Duration
	for _, m := range t.Members {
		before = append(before, m.ThreadTimes())
	}
	s := t.load(callers, call, finish)
	result := loopsSample{rate: float64(len(s.latencies)) / s.elapsed.Seconds(), microsPerCall: s.perCall(s.server)}
	for i, m := range t.Members {
		var busiest, total time.Duration
		for thread, cpu := range m.ThreadTimes() {
			busiest, total = max(busiest, cpu-before[i][thread]), total+cpu-before[i][thread]
		}
		result.threadPercent = max(result.threadPercent, 100*busiest.Seconds()/total.Seconds())
	}
	return result
}

// connectToAll returns clients with one connection each, equally many for each member.
func (t *trial) connectToAll() (clients []*clientv3.Client) {
	t.client.Close() // so that its connections do not count for a loop
	for range connectionsOfMember {
		for _, m := range t.Members {
			clients = append(clients, t.clientOf(m))
			must(clients[len(clients)-1].Get(t.ctx, "connect"))(t)
		}
	}
	return clients
}

func (t *trial) spreadGets() loopsSample {
	t.fill(keyCount, 256)
	clients := t.connectToAll()
	return t.loadThreads(4*len(clients), func(caller int) error {
		_, err := clients[caller%len(clients)].Get(t.ctx, keyOf(rand.IntN(keyCount)))
		return err
	}, nil)
}

func (t *trial) spreadPages() loopsSample {
	t.fill(pageKeys, objectSize)
	clients := t.connectToAll()
	return t.loadThreads(len(clients), func(caller int) error { return t.list(clients[caller], pageKeys, pageKeys) }, nil)
}

// spreadWatches puts objects, and each connection watches all of them with their previous values.
func (t *trial) spreadWatches() loopsSample {
	clients := t.connectToAll()
	var written atomic.Int64
	seen := make([]atomic.Int64, len(clients))
	for i, client := range clients {
		responses := client.Watch(t.ctx, prefix, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithRev(1))
		go func() {
			for response := range responses {
				seen[i].Add(int64(len(response.Events)))
			}
		}()
	}
	return t.loadThreads(len(clients), func(caller int) error {
		_, err := clients[caller].Put(t.ctx, keyOf(caller), valueOf(objectSize))
		written.Add(1)
		return err
	}, func() { t.awaitEvents(seen, written.Load()) })
}

// spreadHandshakes opens a connection for each request of the version.
func (t *trial) spreadHandshakes() loopsSample {
	t.client.Close()
	config := t.TLSConfig("alice")
	return t.loadThreads(connectionsOfMember*len(t.Members), func(caller int) error {
		connection, err := tls.Dial("tcp", t.Members[caller%len(t.Members)].Address, config)
		if err != nil {
			return err
		}
		defer connection.Close()
		if _, err = io.WriteString(connection, "GET /version HTTP/1.1\r\nHost: bench\r\n\r\n"); err == nil {
			_, err = connection.Read(make([]byte, 1024))
		}
		return err
	}, nil)
}

func (t *trial) discardedPages() loopsSample {
	t.fill(pageKeys, objectSize)
	t.client.Close()
	request := &pb.RangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), Limit: pageKeys}
	clients := make([]*discarder, 8)
	for i := range clients {
		clients[i] = t.newDiscarder(t.Members[0].Address, "/etcdserverpb.KV/Range", request)
	}
	return t.loadThreads(len(clients), func(caller int) error {
		if size := clients[caller].call(); size < pageKeys*objectSize {
			return fmt.Errorf("a page has only %d bytes", size)
		}
		return nil
	}, nil)
}

// medians runs the row with one loop and with several in alternating order, each time on a new cluster.
func (r loopsRow) medians() (result [2]loopsSample) {
	var rates, micros, percents [2][]float64
	for round := range cmp.Or(*rounds, 5) {
		for turn := range 2 {
			side, options := (round+turn)%2, r.options
			if side == 0 {
				options.Loops = 1
			}
			s := r.measure(startTrialWith("kvorum", options))
			endTrials()
			rates[side], micros[side] = append(rates[side], s.rate), append(micros[side], s.microsPerCall)
			percents[side] = append(percents[side], s.threadPercent)
		}
	}
	for side := range result {
		result[side] = loopsSample{median(rates[side]), median(micros[side]), median(percents[side])}
	}
	return result
}

// compareLoops prints the rows, and returns false if any has missed its target.
func compareLoops(rows []loopsRow) bool {
	fmt.Printf("\n%-18s %5s %10s %21s %15s\n", "", "loops", "calls/s", "servers' CPU us/call", "busiest thread")
	meetsAll := true
	for _, r := range rows {
		samples := r.medians()
		for side, loops := range []int{1, r.options.Loops} {
			s := samples[side]
			fmt.Printf("%-18s %5d %10.0f %21.1f %14.0f%%\n", r.name, loops, s.rate, s.microsPerCall, s.threadPercent)
		}
		one, several := samples[0], samples[1]
		missed := r.check(one, several)
		if missed != "" {
			meetsAll, missed = false, "  MISSED: "+missed
		}
		fmt.Printf("%-18s %5s %10.2f %21.2f%s\n", r.name, "ratio", several.rate/one.rate, several.microsPerCall/one.microsPerCall, missed)
	}
	return meetsAll
}
