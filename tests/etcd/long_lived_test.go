package etcd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// The programs in the folder `clients` use the same time to live.
const echoLeaseSeconds = 30

// startEcho does what the programs in the folder `clients` do. It holds a lock, and copies each value of the key "ping" to a key under its lease.
func startEcho(t *testing.T, client *clientv3.Client) {
	session := ok(concurrency.NewSession(client, concurrency.WithTTL(echoLeaseSeconds)))(t)
	cluster.Must(t, concurrency.NewMutex(session, "/locks/go").Lock(bounded(t)))
	go func() {
		for response := range client.Watch(client.Ctx(), "ping", clientv3.WithRev(1)) {
			for _, event := range response.Events {
				for client.Ctx().Err() == nil && failure(client.Put(client.Ctx(), "pong/go", string(event.Kv.Value), clientv3.WithLease(session.Lease()))) != nil {
					time.Sleep(200 * time.Millisecond)
				}
			}
		}
	}()
}

// Go's client and jetcd can log in again, and python-etcd3 cannot.
func TestProgramLongLivedClients(t *testing.T) {
	if *onEtcd {
		t.Skip("needs tenants")
	}
	clock := filepath.Join(t.TempDir(), "step")
	d := deploy(t, cluster.Options{NoTenant: true,
		Environment: []string{"LD_PRELOAD=" + cluster.Programs + "/kvorum_wall_clock.so", "KVORUM_CLOCK_STEP=" + clock}})
	client, urls := addTenant(d.Cluster, "app"), strings.Join(cluster.URLs(d.Members...), ",")
	startEcho(t, logIn(d.Cluster, "app"))
	d.spawn(cluster.Command("java", "-XX:TieredStopAtLevel=1", "-cp", *programsDir+"/jetcd/*", "clients/Echo.java", urls, "app", passwordOf("app")))
	d.spawn(program("python", "clients/echo.py", portOf(d.Members[0].Address), "app", passwordOf("app")))
	expectEchoes := func(value string) {
		d.put(client, "ping", value)
		d.expect(fmt.Sprintf(" pong/go=%[1]s pong/java=%[1]s pong/python=%[1]s", value), func() (text string, err error) {
			response, err := client.Get(bounded(t), "pong/", clientv3.WithPrefix())
			if err == nil {
				for _, kv := range response.Kvs {
					text += fmt.Sprintf(" %s=%s", kv.Key, kv.Value)
				}
			}
			return text, err
		})
	}
	expectEchoes("started")
	locks := ok(client.Get(bounded(t), "/locks/", clientv3.WithPrefix()))(t).Kvs
	requireEqual(t, "locks", len(locks), 3)

	cluster.Must(t, os.WriteFile(clock, []byte(fmt.Sprint(400*24*3600)), 0o600))
	expectEchoes("a-year-later")
	changeTenant(d.Cluster, "bind", "app", "--principal=User:app", passwordFlag(d.Cluster, "app"))
	expectEchoes("provisioned")
	for _, m := range d.Members {
		m.Stop(syscall.SIGTERM)
		m.Launch()
		d.AwaitHealthy()
	}
	expectEchoes("rolled")
	d.Restart(syscall.SIGKILL)
	expectEchoes("restarted")

	// A lease that was not renewed since the restart ends before this one.
	later := ok(client.Grant(bounded(t), echoLeaseSeconds+1))(t).ID
	d.expect("-1", func() (string, error) { return fmt.Sprint(ok(client.TimeToLive(bounded(t), later))(t).TTL), nil })
	requireEqual(t, "the locks", fmt.Sprint(ok(client.Get(bounded(t), "/locks/", clientv3.WithPrefix()))(t).Kvs), fmt.Sprint(locks))
	expectEchoes("renewed")
}
