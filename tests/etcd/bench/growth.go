package main

import (
	"time"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// timeToServe starts a member, and returns the seconds until it answers a linearizable read.
func (t *trial) timeToServe(m *cluster.Member) float64 {
	start := time.Now()
	m.Launch()
	t.AwaitHealthy()
	return time.Since(start).Seconds()
}

// growth makes 100,000 puts of 256 bytes while a follower is down, and then lets it catch up and restarts it.
// The puts either create keys, or overwrite 100 keys and so create history.
func (t *trial) growth(overwrites bool) []metric {
	follower := t.Others(t.Leader())[0]
	follower.Kill()
	t.client = t.clientOf(t.Others(follower)...)
	count := int(100_000 * *scale)
	if overwrites {
		for range count / 100 {
			t.putAll(0, 100, 256)
		}
	} else {
		t.fill(count, 256)
	}
	catchUp := t.timeToServe(follower)
	resident := t.largestMiB("VmRSS")
	follower.Kill()
	return []metric{{"resident MiB", resident}, {"catching up s", catchUp}, {"restart s", t.timeToServe(follower)}}
}
