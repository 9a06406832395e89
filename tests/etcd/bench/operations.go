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
	"kvorum.invalid/kvorum.git/tests/etcd/costly"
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

// flood puts 1 MiB values and lists them again and again. It ignores refusals.
func (t *trial) flood() {
	ctx, cancel := t.disturbance()
	defer cancel()
	var running sync.WaitGroup
	defer running.Wait()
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

// disturbance returns a context that ends when a neighbour's load should.
func (t *trial) disturbance() (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.ctx, max(scenarioDuration(), time.Duration(*scale*float64(15*time.Second))))
}

func (t *trial) besideFlood() []metric {
	t.openIdleWatches()
	return t.beside(t.flood)
}

func (t *trial) besideDeletion() []metric {
	count := int(500_000 * *scale)
	t.fill(count, 16)
	var deleted int64
	metrics := t.beside(func() {
		if response, err := t.client.Delete(t.ctx, prefix, clientv3.WithPrefix()); err == nil {
			deleted = response.Deleted
		}
	})
	return append(metrics, metric{"deleted keys", float64(deleted)})
}

func (t *trial) besideLoad(load costly.Load) []metric {
	tenant := costly.NewTenant(t.ctx, t.Cluster, load, *scale)
	if tenant.Problem != nil {
		t.Logf("the state is incomplete: %v", tenant.Problem)
	}
	var accepted int64
	metrics := t.beside(func() {
		ctx, cancel := t.disturbance()
		defer cancel()
		accepted = tenant.Repeat(ctx)
	})
	return append(metrics, metric{"accepted calls of the load", float64(accepted)})
}
