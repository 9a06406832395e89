package main

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

func diskMiB(dir string) (sum float64) {
	filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil {
			if info, err := entry.Info(); err == nil {
				sum += float64(info.Size()) / (1 << 20)
			}
		}
		return nil
	})
	return sum
}

// upkeep overwrites 100 keys with 20 times a tenant's default quota, and never compacts.
func (t *trial) upkeep() (metrics []metric) {
	const size, callers = 64 << 10, 16
	var refused atomic.Int64
	for quarter := 1; quarter <= 4; quarter++ {
		var left atomic.Int64
		left.Store(int64(5 * 256 << 20 * *scale / size))
		var writers sync.WaitGroup
		for range callers {
			writers.Go(func() {
				for i := left.Add(-1); i >= 0; i = left.Add(-1) {
					if _, err := t.client.Put(t.ctx, keyOf(int(i%100)), valueOf(size)); err != nil {
						refused.Add(1)
					}
				}
			})
		}
		var memory, disk float64
		sampleDuring(writers.Wait, func() {
			memory, disk = max(memory, t.largestMiB("VmRSS")), max(disk, diskMiB(t.Members[0].DataDir()))
		})
		metrics = append(metrics, metric{fmt.Sprint("peak resident MiB, quarter ", quarter), memory},
			metric{fmt.Sprint("peak disk MiB, quarter ", quarter), disk})
	}
	return append(metrics, metric{"failed writes", float64(refused.Load())})
}

// flood puts 1 MiB values and lists them beside 10,000 watches, until ctx ends. It ignores refusals.
func (t *trial) flood(ctx context.Context, running *sync.WaitGroup) {
	t.openIdleWatches()
	for caller := range 20 {
		running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if caller < 4 {
					t.client.Get(ctx, prefix, clientv3.WithPrefix())
				} else {
					t.client.Put(ctx, keyOf(caller*3+i%3), valueOf(1<<20))
				}
			}
		})
	}
}

// neighbour measures a quiet client with a lease of 5 s during a flood. On Kvorum, it has a tenant of its own.
func (t *trial) neighbour() []metric {
	var login clientv3.Config
	if !t.Etcd {
		login = clientv3.Config{Username: "quiet", Password: "quiet-password"}
		t.CreateTenant("quiet", "User:quiet", "--password-file", t.File("password", login.Password))
		login.Endpoints = cluster.URLs(t.MembersOf("quiet")...)
	}
	quiet := t.Client(login)
	ctx, cancel := context.WithCancel(t.ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	lease, err := quiet.Grant(ctx, 5)
	cluster.Must(t, err)
	_, err = quiet.KeepAlive(ctx, lease.ID)
	cluster.Must(t, err)
	t.flood(ctx, &running)

	failures := 0
	latencies := repeat(1, max(*duration, time.Duration(*scale*float64(15*time.Second))), func(int) {
		if _, err := quiet.Put(ctx, "quiet", "value", clientv3.WithLease(lease.ID)); err != nil {
			failures++
		}
	})
	return []metric{
		{"median ms", milliseconds(latencies[len(latencies)/2])}, {"p99 ms", milliseconds(latencies[len(latencies)*99/100])},
		{"failed writes", float64(failures)},
	}
}
