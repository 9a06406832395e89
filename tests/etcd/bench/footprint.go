package main

import (
	"context"
	"fmt"
	"syscall"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// footprintRows measure the heap that one item takes, beside what the leader counts for it. Keys have 41 bytes.
func footprintRows() (rows []row) {
	add := func(name string, count int, isStored bool, create func(t *trial, start, end int)) {
		rows = append(rows, row{footprintPrefix + name, func(t *trial) []metric {
			return t.footprint(max(1, int(float64(count)**scale)), isStored, create)
		}})
	}
	for _, size := range []int{16, 2100} {
		name, count := fmt.Sprint(size), min(200_000, (64<<20)/size)
		add("key-"+name, count, true, func(t *trial, start, end int) {
			for ; start < end; start += 100 {
				t.putAll(start, min(start+100, end), size)
			}
		})
		add("change-"+name, count, true, func(t *trial, start, end int) {
			for ; start < end; start += 100 {
				t.putAll(0, min(100, end-start), size)
			}
		})
	}
	add("lease", 20_000, true, func(t *trial, start, end int) {
		t.inParallel(end-start, func(int) { must(t.client.Grant(t.ctx, 3600))(t) })
	})
	add("tenant", 450, true, func(t *trial, start, end int) {
		if start == 0 {
			t.Ctl("tenant", "alter", cluster.Tenant, t.OwnPort(cluster.Tenant)) // so that the others can share the main port
		}
		for i := start; i < end; i++ {
			t.Ctl("tenant", "create", fmt.Sprint("tenant-", i), fmt.Sprint("--principal=User:user-", i))
		}
	})
	add("connection", 1000, false, func(t *trial, start, end int) {
		ctx, cancel := context.WithCancel(t.ctx)
		t.Cleanup(cancel)
		for leader := t.Leader(); start < end; start++ {
			client := t.clientOf(leader)
			_, err := client.Get(ctx, "key")
			cluster.Must(t, err)
			<-client.Watch(ctx, "key", clientv3.WithCreatedNotify())
		}
	})
	return rows
}

// footprint creates `count` items twice. It reports the growth from the first half to the second, which leaves out
// most buffers. A restart from a snapshot also leaves out RocksDB's buffers and the holes in the heap.
func (t *trial) footprint(count int, isStored bool, create func(t *trial, start, end int)) (metrics []metric) {
	var growth [3]float64
	for half, sign := range []float64{-1, 1} {
		create(t, half*count, (half+1)*count)
		t.AwaitHealthy()
		counted := t.Leader().AwaitMetrics()
		growth[0] += sign * (counted.Sum("kvorum_memory_keys_bytes") + counted.Sum("kvorum_memory_history_bytes"))
		growth[1] += sign * t.largestMiB("RssAnon") * (1 << 20)
		if isStored {
			t.Ctl("snapshot", "create")
			t.Restart(syscall.SIGTERM)
			growth[2] += sign * t.largestMiB("RssAnon") * (1 << 20)
		}
	}
	for i, name := range []string{"counted bytes", "bytes after writing", "bytes after a restart"} {
		if i < 2 || isStored {
			metrics = append(metrics, metric{name, growth[i] / float64(count)})
		}
	}
	return metrics
}
