package etcd_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var moveMegabytes = flag.Int("move-megabytes", 50, "the size of the etcd that Kubernetes moves")

// blocksOf returns the `sh` blocks of a page in docs/etcd.
func blocksOf(t *testing.T, page string) (blocks []string) {
	text := string(ok(os.ReadFile("../../docs/etcd/" + page))(t))
	for _, match := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// runbook follows the pages for one program. Only the ports and `ssh` differ from a real site.
type runbook struct {
	*move
	programs  *deployment // whose cluster is etcd
	variables []string
	general   []string // the blocks of migration.md
	own       []string
	delay     time.Duration // of stop-etcd.sh, so that the program runs into the fence
}

func startRunbook(t *testing.T, c *cluster.Cluster, certificates, tenant string, options cluster.Options) *runbook {
	m := startMove(t, c, tenant, options)
	r := &runbook{move: m, programs: &deployment{Cluster: m.etcd, t: t},
		general: blocksOf(t, "migration.md"), own: blocksOf(t, "move-"+tenant+".md")}
	server, client := m.etcd.Certificates("controller-1"), m.etcd.Certificates("alice")
	for name, target := range map[string]string{"etcd/ca.crt": server + "/ca.crt", "etcd/server.crt": server + "/tls.crt",
		"etcd/server.key": server + "/tls.key", "apiserver-etcd-client.crt": client + "/tls.crt", "apiserver-etcd-client.key": client + "/tls.key"} {
		cluster.Must(t, os.MkdirAll(m.etcd.Dir+"/etcd", 0o700))
		cluster.Must(t, os.Symlink(target, filepath.Join(m.etcd.Dir, name)))
	}
	m.etcd.File("root.password", passwordOf("root"))
	ssh := "#!/bin/sh\n[ $1 != etcd-a ] || sleep $DELAY\ncurl --silent " + m.stopURL + "/$(echo ${1#etcd-} | tr abc 123)\n"
	cluster.Must(t, os.Chmod(m.etcd.File("ssh", ssh), 0o755))
	r.variables = []string{"ETCD=" + m.urls(), "CONTROLLER=" + c.MembersOf(tenant)[0].Address, "TENANT=" + tenant,
		"CERTIFICATES=" + certificates, "KVORUM_ENDPOINTS=" + c.Endpoints(), "KVORUM_TLS_DIRECTORY=" + c.Certificates("admin"),
		"PATH=" + strings.Join([]string{m.etcd.Dir, cluster.Programs, cluster.EtcdPrograms, *programsDir, os.Getenv("PATH")}, ":")}
	return r
}

func (r *runbook) paste(block string, variables ...string) {
	r.t.Helper()
	block = strings.NewReplacer("--port 2401", r.kvorum.OwnPort(r.tenant), "--port 2379", r.portOfEtcd(),
		"tenant move-in", "tenant move-in --yes").Replace(block)
	command := cluster.Command("bash", "-euc", "exec 2>&1\n"+block)
	command.Dir, command.Env = r.etcd.Dir, append(append(command.Env, r.variables...), variables...)
	output, err := cluster.Output(command)
	if err != nil {
		r.t.Error(err) // it can run beside the test's own goroutine
	}
	if strings.Contains(block, "move-in") {
		r.t.Log(output)
	}
}

// enableUsers gives the user with the tenant's name all keys.
func (r *runbook) enableUsers() *clientv3.Client {
	client, ctx := clientOf(r.etcd), bounded(r.t)
	ok(client.UserAdd(ctx, r.tenant, passwordOf(r.tenant)))(r.t)
	ok(client.RoleAdd(ctx, "all"))(r.t)
	ok(client.RoleGrantPermission(ctx, "all", "\x00", "\x00", clientv3.PermissionType(clientv3.PermReadWrite)))(r.t)
	ok(client.UserGrantRole(ctx, r.tenant, "all"))(r.t)
	enableAuthentication(r.t, client, passwordOf("root"))
	return r.etcd.Client(clientv3.Config{Username: r.tenant, Password: passwordOf(r.tenant)})
}

// follow moves in and out while `client` writes. `work` must succeed in each store.
func (r *runbook) follow(client *clientv3.Client, work func(round int)) {
	t := r.t
	create, moveIn, checkIn, export, checkOut := r.own[0], r.own[1], r.own[2], r.own[3], r.own[4]
	r.paste(r.general[0])
	r.paste(r.general[1])
	r.paste(create)
	work(1)
	requireHeld, writes := holdLease(t, client, "/test/lock", 15), startLedger(t, client, "/test/in/")
	r.paste(moveIn, fmt.Sprint("DELAY=", r.delay.Seconds()))
	pause := writes.verify(1)
	t.Logf("writes failed for %v on the way in, with a delay of %v", pause.Round(10*time.Millisecond), r.delay)
	work(2)
	r.paste(checkIn)
	requireHeld()

	writes = startLedger(t, client, "/test/out/")
	r.paste(export)
	var peers []string
	for _, member := range r.etcd.Members {
		peers = append(peers, fmt.Sprintf("m%d=%s", member.ID, member.PeerURL()))
	}
	var restores sync.WaitGroup
	for _, member := range r.etcd.Members {
		cluster.Must(t, os.RemoveAll(member.DataDir()))
		restores.Go(func() {
			r.paste(r.general[3], fmt.Sprint("NAME=m", member.ID), "PEER="+member.PeerURL(), "DATA_DIR="+member.DataDir(), "MEMBERS="+strings.Join(peers, ","))
		})
	}
	restores.Wait()
	r.kvorum.AwaitPort(r.tenant)
	for _, member := range r.etcd.Members {
		member.Launch()
	}
	t.Logf("writes failed for %v on the way out", writes.verify(1).Round(10*time.Millisecond))
	work(3)
	r.paste(checkOut)
	requireHeld()
	requireEqual(t, "writes failed for less than 5 s on the way in", pause-r.delay < 5*time.Second, true)
}

// The three programs move into one cluster, one after the other.
func TestProgramRunbooksOfMoves(t *testing.T) {
	if *programsDir == "" {
		t.Skip("needs -programs; `tests/nightly.sh etcd` installs them")
	}
	c, certificates := startWithPortCertificates(t, 3)
	t.Run("kubernetes", func(t *testing.T) {
		moveKubernetes(startRunbook(t, c, certificates, "kubernetes", cluster.Options{RequireCertificates: true}))
	})
	t.Run("patroni", func(t *testing.T) { movePatroni(startRunbook(t, c, certificates, "patroni", cluster.Options{})) })
	t.Run("vault", func(t *testing.T) { moveVault(startRunbook(t, c, certificates, "vault", cluster.Options{})) })
}

func moveKubernetes(r *runbook) {
	d, t := r.programs, r.t
	client := d.Client(clientv3.Config{TLS: d.TLSConfig("alice")})
	fillMegabytes(t, client, "/filler/", *moveMegabytes)
	k := d.startAPIServer(d.Members, d.Certificates("alice"))
	config := d.File("kubeconfig", fmt.Sprintf(kubeconfig, k.url, d.Certificates("ca.crt")))
	r.variables = append(r.variables, "KUBECONFIG="+config, "KUBECACHEDIR="+d.Dir)
	// It exits if it loses its leadership, which `expect` notices.
	d.spawn(program("kube-controller-manager", "--kubeconfig="+config, "--secure-port=0", "--flex-volume-plugin-dir="+d.Dir+"/plugins"))

	done, created := make(chan struct{}), make(chan []string)
	go func() {
		var paths []string
		for i := 0; ; i++ {
			path := fmt.Sprint("/api/v1/namespaces/default/configmaps/load-", i)
			if failure(k.call("PATCH", path+"?fieldManager=test", fmt.Sprintf(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "load-%d"}}`, i))) == nil {
				paths = append(paths, path)
			}
			select {
			case <-done:
				created <- paths
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	stopLoad := sync.OnceValue(func() []string { close(done); return <-created })
	defer stopLoad()
	r.follow(client, func(round int) {
		k.apply("/apis/apps/v1/namespaces/default/deployments/web", fmt.Sprintf(deploymentObject, 5*round))
		k.expectCount("/api/v1/pods?labelSelector=app%3Dweb", 5*round)
	})
	paths := stopLoad()
	requireEqual(t, "the API server has taken writes", len(paths) > 0, true)
	for _, path := range paths {
		ok(k.call("GET", path, ""))(t)
	}
}

func movePatroni(r *runbook) {
	d, t := r.programs, r.t
	r.delay = 3 * time.Second
	client := r.enableUsers()
	login := fmt.Sprintf(", protocol: https, cacert: %s, username: patroni, password: %s", d.Certificates("ca.crt"), passwordOf("patroni"))
	first, primary := d.startPatroni("patroni", login)
	d.expect("", func() (string, error) { return primary("create table rounds (round int)") })
	started := ok(primary("select pg_postmaster_start_time()"))(t)
	second, replica := d.startPatroni("second", login)
	awaitOutput(t, second, "no action")
	r.follow(client, func(round int) {
		ok(primary(fmt.Sprintf("insert into rounds values (%d)", round)))(t)
		d.expect(fmt.Sprint(round, "|t"), func() (string, error) { return replica("select count(*), pg_is_in_recovery() from rounds") })
		d.put(client, "/service/test/config", fmt.Sprintf(
			`{"ttl":30,"loop_wait":2,"retry_timeout":10,"postgresql":{"parameters":{"work_mem":"1%dMB"}}}`, round))
		for _, sql := range []func(string) (string, error){primary, replica} {
			d.expect(fmt.Sprintf("1%dMB", round), func() (string, error) { return sql("show work_mem") })
		}
		if strings.Contains(strings.ToLower(first.Log()), "demot") {
			t.Fatalf("the primary was demoted before round %d:\n%s", round, first.Log())
		}
	})
	requireEqual(t, "the primary's start", ok(primary("select pg_postmaster_start_time()"))(t), started)
}

func moveVault(r *runbook) {
	d, t := r.programs, r.t
	r.delay = 3 * time.Second
	client := r.enableUsers()
	login := fmt.Sprintf("username = \"vault\"\npassword = %q\ntls_ca_file = %q", passwordOf("vault"), d.Certificates("ca.crt"))
	active, standby := d.startVault("first", login), d.startVault("second", login)
	r.variables = append(r.variables, "VAULT_ADDR="+active.url)
	var secrets struct {
		Keys  []string
		Token string `json:"root_token"`
	}
	cluster.Must(t, json.Unmarshal([]byte(active.mustCall("PUT", "sys/init", `{"secret_shares": 1, "secret_threshold": 1}`)), &secrets))
	for _, v := range []*vault{active, standby} {
		v.token = secrets.Token
		v.mustCall("PUT", "sys/unseal", fmt.Sprintf(`{"key": %q}`, secrets.Keys[0]))
		active.mustCall("GET", "sys/health", "") // which fails on a standby
	}
	active.mustCall("POST", "sys/mounts/secret", `{"type": "kv"}`)
	r.follow(client, func(round int) {
		standby.mustCall("PUT", fmt.Sprint("secret/", round), fmt.Sprintf(`{"round": "%d"}`, round))
		requireMatch(t, active.mustCall("LIST", "secret", ""), fmt.Sprintf(`\["1"(,"\d"){%d}\]`, round-1))
	})
	requireEqual(t, "the standby took over", strings.Contains(standby.process.Log(), "acquired lock"), false)
	requireEqual(t, "the active server's terms", strings.Count(active.process.Log(), "acquired lock"), 1)
}
