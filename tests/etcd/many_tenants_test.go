package etcd_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

func requireFullSize(t *testing.T) {
	if !*isFullSize {
		t.Skip("needs -full-size; `tests/nightly.sh neighbours` passes it")
	}
}

const busyTenants = 200

// drainWatch opens a watch whose events are dropped.
func drainWatch(t *testing.T, client *clientv3.Client, key string) {
	events := client.Watch(t.Context(), key, clientv3.WithCreatedNotify())
	<-events
	go func() {
		for range events {
		}
	}()
}

// checkFirstTenant returns an error unless `tenant top` and each member's web UI put the tenant first.
// The tenant with the most calls must be second, which shows that the traffic of earlier cases has left the window.
func checkFirstTenant(t *testing.T, c *cluster.Cluster, name, user string) error {
	top := c.Ctl("tenant", "top", "--limit=1000")
	rows := strings.Split(strings.TrimSpace(top), "\n")[1:]
	pattern := regexp.MustCompile(fmt.Sprintf(`PREFIX\n%s .* User:%s +/app/hot/\ntenant-0 `, name, user))
	if len(rows) != busyTenants || !pattern.MatchString(top) {
		return fmt.Errorf("%d rows: %.1000s", len(rows), top)
	}
	for _, m := range c.Members {
		var first, list struct{ Tenants, BusiestTenants []struct{ Name string } }
		for path, page := range map[string]any{"/api/counts": &first, "/api/tenants?sort=work": &list} {
			text, err := callHTTP(t, "GET", m.WebURL()+path, "")
			if err = errors.Join(err, json.Unmarshal([]byte(text), page)); err != nil {
				return err
			}
		}
		if first.BusiestTenants[0].Name != name || list.Tenants[0].Name != name {
			return fmt.Errorf("the web UI of member %d shows %v and %v", m.ID, first.BusiestTenants, list.Tenants)
		}
	}
	t.Logf("the first rows:\n%s", strings.Join(rows[:3], "\n"))
	return nil
}

// costlyUses prepare a tenant, and return the call that is repeated. Its user "batch" causes the cost.
var costlyUses = map[string]func(t *testing.T, owner, batch *clientv3.Client) func() error{
	"lists": func(t *testing.T, owner, batch *clientv3.Client) func() error {
		putMany(t, owner, "/app/hot/", 1000, randomValue(500))
		return func() error { return failure(batch.Get(t.Context(), "/app/hot/", clientv3.WithPrefix())) }
	},
	"values": func(t *testing.T, _, batch *clientv3.Client) func() error {
		value := randomValue(500_000)
		return func() error { return failure(batch.Put(t.Context(), "/app/hot/key", value)) }
	},
	"watches": func(t *testing.T, owner, batch *clientv3.Client) func() error {
		for range 500 {
			drainWatch(t, batch, "/app/hot/key")
		}
		return func() error { return failure(owner.Put(t.Context(), "/app/hot/key", "v")) }
	},
}

// The tenants work in rounds, so their shares do not depend on the machine's speed. The first makes the most calls.
func TestTopFindsTheCostliestOf200Tenants(t *testing.T) {
	requireFullSize(t)
	c := cluster.Start(t, cluster.Options{NoTenant: true, Flags: patientFlags})
	var clients []*clientv3.Client
	for i := range busyTenants {
		clients = append(clients, addTenant(c, fmt.Sprint("tenant-", i)))
		drainWatch(t, clients[i], "/app/usual/key")
	}
	value, next := randomValue(256), busyTenants/2
	for use, prepare := range costlyUses {
		next++
		name, user, owner := fmt.Sprint("tenant-", next), "batch-"+use, clients[next]
		changeTenant(c, "bind", name, "--principal=User:"+user, passwordFlag(c, user))
		batch := logIn(c, user)
		t.Run(use, func(t *testing.T) {
			costlyCall := prepare(t, owner, batch)
			check := func(err error) {
				if err != nil && t.Context().Err() == nil {
					t.Errorf("a call has failed: %v", err)
				}
			}
			var rounds atomic.Int64
			defer inBackground(t, func() {
				var round sync.WaitGroup
				for _, client := range clients {
					round.Go(func() { check(failure(client.Put(t.Context(), "/app/usual/key", value))) })
					round.Go(func() { check(failure(client.Get(t.Context(), "/app/usual/key"))) })
				}
				for range 20 {
					round.Go(func() { check(failure(clients[0].Get(t.Context(), "/app/usual/key"))) })
				}
				check(costlyCall())
				round.Wait()
				rounds.Add(1)
			})()
			awaitAtLeast(t, "rounds have ended", &rounds, 20)
			cluster.Eventually(t, "the costly tenant is first", func() error { return checkFirstTenant(t, c, name, user) })
		})
	}
}

// peakMiB runs a command that must succeed, and returns its peak resident memory. The kernel's figure includes the
// memory of the process that starts the command, so a small one does that instead of the test.
func peakMiB(t *testing.T, command *exec.Cmd) int {
	const script = `import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True, stdout=sys.stderr)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024, end="")`
	output := ok(cluster.Output(cluster.Command("python3", append([]string{"-c", script}, command.Args...)...)))(t)
	return ok(strconv.Atoi(output))(t)
}

func TestOneTenantReturnsFromALargeBackup(t *testing.T) {
	requireFullSize(t)
	const valueBytes, limitMiB = 4 << 10, 200
	c, ctx := cluster.Start(t, cluster.Options{TenantFlags: []string{"--max-bytes=2GiB"}}), boundedBySize(t)
	large, small := c.Client(clientv3.Config{}), addTenant(c, "small")
	fillKeys(ctx, t, large, 1<<30/valueBytes, valueBytes)
	fillKeys(ctx, t, small, 1<<20/valueBytes, valueBytes)
	original, backup, export := readContents(t, small), filepath.Join(c.Dir, "backup"), filepath.Join(c.Dir, "export.db")
	c.Backup(backup)
	ok(small.Delete(ctx, "", allKeys))(t)
	ok(small.Put(ctx, "later", ""))(t)

	stop := keepTenantBusy(t, c)
	for _, args := range [][]string{
		{"tenant", "import", "small", backup, "--replace", "--yes"},
		{"tenant", "export", "small", export, "--from-backup", backup, "--allow-anonymous"},
	} {
		peak := peakMiB(t, c.CtlCommand(args...))
		if t.Logf("tenant %s took %d MiB", args[1], peak); peak >= limitMiB {
			t.Errorf("the limit is %d MiB", limitMiB)
		}
	}
	stop()
	requireSameContents(t, readContents(t, small), original)
	requireSameContents(t, restoreInEtcd(t, export), original)
	requireEqual(t, "keys of the large tenant", ok(countFilled(ctx, large))(t).Count, 1<<30/valueBytes)
}
