package main

import (
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// A small control plane has 1 MiB of objects under 50 watched prefixes. Twice a second, it reads one and updates one.
const (
	planeKinds, planeObjectsOfKind = 50, 10
	planePeriod, planePeriods      = 500 * time.Millisecond, 20
)

type plane struct {
	*clientv3.Client
	prefix string
}

func (p plane) kind(kind int) string { return fmt.Sprintf("%s/kind-%d/", p.prefix, kind) }

// startPlane gives the control plane a tenant with a password on Kvorum, and only a prefix on etcd.
func (t *trial) startPlane(name string) plane {
	config := clientv3.Config{}
	if !t.Etcd {
		config.Username, config.Password = name, "the-password-of-"+name
		t.Ctl("tenant", "create", name, "--principal=User:"+name, "--password-file="+t.File("password", config.Password))
		t.AwaitHealthy()
	}
	p := plane{t.Client(config), "/" + name}
	for kind := range planeKinds {
		var puts []clientv3.Op
		for i := range planeObjectsOfKind {
			puts = append(puts, clientv3.OpPut(fmt.Sprint(p.kind(kind), i), valueOf(objectSize)))
		}
		_, err := p.Txn(t.ctx).Then(puts...).Commit()
		cluster.Must(t, err)
		events := p.Watch(t.ctx, p.kind(kind), clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
		<-events
		go func() {
			for range events {
			}
		}()
	}
	return p
}

// planes measures what all three members use to serve `count` small control planes.
func (t *trial) planes(count int) []metric {
	if !t.Etcd {
		t.Ctl("tenant", "delete", cluster.Tenant, "--yes") // so that the others can share the main port
		t.NoTenant = true
	}
	var all []plane
	for i := range count {
		all = append(all, t.startPlane(fmt.Sprint("plane-", i)))
	}
	start, cpu := time.Now(), t.serverCPU()
	var running sync.WaitGroup
	for i, p := range all {
		running.Go(func() {
			first := start.Add(planePeriod * time.Duration(i+1) / time.Duration(count))
			for period := range planePeriods {
				time.Sleep(time.Until(first.Add(time.Duration(period) * planePeriod)))
				key := p.kind(period%planeKinds) + "0"
				found, err := p.Get(t.ctx, key)
				cluster.Must(t, err)
				isUnchanged := clientv3.Compare(clientv3.ModRevision(key), "=", found.Kvs[0].ModRevision)
				_, err = p.Txn(t.ctx).If(isUnchanged).Then(clientv3.OpPut(key, valueOf(objectSize))).Commit()
				cluster.Must(t, err)
			}
		})
	}
	running.Wait()
	cores := float64(t.serverCPU()-cpu) / float64(time.Since(start))
	var resident, anonymous, disk float64
	for _, m := range t.Members {
		resident, anonymous, disk = resident+m.MemoryMiB("VmRSS"), anonymous+m.MemoryMiB("RssAnon"), disk+diskMiB(m.DataDir())
	}
	return []metric{{"resident MiB", resident}, {"anonymous MiB", anonymous}, {"disk MiB", disk}, {"CPU, % of a core", 100 * cores}}
}
