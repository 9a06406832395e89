package etcd_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var programsDir = flag.String("programs", "", "the directory of the programs that tests/nightly.sh etcd installs")

// deployment is a cluster with the unmodified programs that use it.
type deployment struct {
	*cluster.Cluster
	t        *testing.T
	programs []*cluster.Process // that must keep running
	spawned  int
}

func deploy(t *testing.T, options cluster.Options) *deployment {
	if *programsDir == "" {
		t.Skip("needs -programs; `tests/nightly.sh etcd` installs them")
	}
	options.Etcd = *onEtcd
	return &deployment{Cluster: cluster.Start(t, options), t: t}
}

func program(name string, args ...string) *exec.Cmd {
	return cluster.Command(filepath.Join(*programsDir, name), args...)
}

func (d *deployment) spawn(command *exec.Cmd) *cluster.Process {
	d.spawned++
	p := cluster.Spawn(d.t, fmt.Sprintf("%s/%s-%d.log", d.Dir, filepath.Base(command.Path), d.spawned), command)
	d.programs = append(d.programs, p)
	d.t.Cleanup(func() {
		if d.t.Failed() {
			d.t.Log(p.Tail())
		}
	})
	return p
}

// survive calls work at the start, while the first leader is dead, and after a restart of all members.
func (d *deployment) survive(work func(round int)) {
	work(1)
	d.Leader().Kill()
	work(2)
	d.Restart(syscall.SIGKILL)
	work(3)
}

// expect waits until look returns the wanted text. No program may end meanwhile.
func (d *deployment) expect(want string, look func() (string, error)) {
	d.t.Helper()
	cluster.Eventually(d.t, "a program shows "+want, func() error {
		for _, p := range d.programs {
			requireEqual(d.t, "a program still runs", p.Running(), true)
		}
		got, err := look()
		if err != nil || got != want {
			time.Sleep(200 * time.Millisecond) // leaves the processor to the programs
			return fmt.Errorf("got %q and the error %v", got, err)
		}
		return nil
	})
}

// put repeats a write, which can fail while the client still uses a dead member.
func (d *deployment) put(client *clientv3.Client, key, value string) {
	cluster.Eventually(d.t, "a write succeeds", func() error { return failure(client.Put(bounded(d.t), key, value)) })
}

func fetch(client *http.Client, request *http.Request) (string, error) {
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		err = fmt.Errorf("%s: %s", response.Status, brief(string(body)))
	}
	return string(body), err
}

func (d *deployment) addresses() string {
	return strings.NewReplacer("http://", "", "https://", "").Replace(strings.Join(cluster.URLs(d.Members...), ","))
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

func TestProgramCoreDNS(t *testing.T) {
	d, address := deploy(t, cluster.Options{}), cluster.FreeAddress(t)
	d.spawn(program("coredns", "-conf", d.File("Corefile", fmt.Sprintf("example.test:%s {\nbind 127.0.0.1\netcd {\nendpoint %s\n}\n}\n",
		portOf(address), strings.Join(cluster.URLs(d.Members...), " ")))))
	resolver := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", address) }}
	client := d.Client(clientv3.Config{})
	d.survive(func(round int) {
		d.put(client, "/skydns/test/example/www", fmt.Sprintf(`{"host":"127.0.0.%d"}`, round))
		d.expect(fmt.Sprintf("[127.0.0.%d]", round), func() (string, error) {
			found, err := resolver.LookupIP(bounded(t), "ip4", "www.example.test.")
			return fmt.Sprint(found), err
		})
	})
}

func TestProgramTraefik(t *testing.T) {
	d, address := deploy(t, cluster.Options{}), cluster.FreeAddress(t)
	client := d.Client(clientv3.Config{})
	d.put(client, "traefik/http/routers/web/rule", "PathPrefix(`/`)")
	d.put(client, "traefik/http/routers/web/service", "web")
	d.spawn(program("traefik", "--entrypoints.web.address="+address, "--providers.etcd.endpoints="+d.addresses(),
		"--global.checknewversion=false", "--global.sendanonymoususage=false"))
	d.survive(func(round int) {
		backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "backend ", round) }))
		t.Cleanup(backend.Close)
		d.put(client, "traefik/http/services/web/loadbalancer/servers/0/url", backend.URL)
		d.expect(fmt.Sprint("backend ", round), func() (string, error) {
			return fetch(http.DefaultClient, ok(http.NewRequest("GET", "http://"+address, nil))(t))
		})
	})
}

const patroniSettings = `scope: test
name: %[1]s
restapi: {listen: "%[2]s", connect_address: "%[2]s"}
etcd3: {hosts: "%[4]s"%[5]s}
bootstrap:
  dcs: {ttl: 30, loop_wait: 2, retry_timeout: 10}
postgresql:
  listen: %[3]s
  connect_address: %[3]s
  data_dir: %[6]s/%[1]s
  bin_dir: %[7]s
  pgpass: %[6]s/%[1]s.pgpass
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  parameters: {unix_socket_directories: "%[6]s", fsync: "off"}
  pg_hba: [local all all trust, host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
`

// startPatroni returns the process, and a function that runs SQL on its database.
func (d *deployment) startPatroni(name, login string) (*cluster.Process, func(string) (string, error)) {
	database := cluster.FreeAddress(d.t)
	command := program("patroni", d.File(name+".yml",
		fmt.Sprintf(patroniSettings, name, cluster.FreeAddress(d.t), database, d.addresses(), login, d.Dir, *programsDir)))
	if os.Geteuid() == 0 { // PostgreSQL refuses to run as root
		nobody := []syscall.SysProcIDMap{{ContainerID: 65534, HostID: 0, Size: 1}}
		command.SysProcAttr.Cloneflags, command.SysProcAttr.UidMappings, command.SysProcAttr.GidMappings = syscall.CLONE_NEWUSER, nobody, nobody
	}
	p := d.spawn(command)
	d.t.Cleanup(func() { p.End(syscall.SIGTERM) }) // a kill would leave PostgreSQL running
	return p, func(sql string) (string, error) {
		output, err := cluster.Output(program("psql", "-XAtq", "-h127.0.0.1", "-p"+portOf(database), "-Upostgres", "-c", sql))
		return strings.TrimSpace(output), err
	}
}

func TestProgramPatroni(t *testing.T) {
	d, login, config := deploy(t, cluster.Options{NoTenant: true}), "", clientv3.Config{}
	if !d.Etcd {
		d.CreateTenant("patroni", "User:patroni", passwordFlag(d.Cluster, "patroni"))
		config = clientv3.Config{Username: "patroni", Password: passwordOf("patroni")}
		login = ", username: patroni, password: " + config.Password
	}
	client := d.Client(config)
	first, primary := d.startPatroni("first", login)
	d.expect("", func() (string, error) { return primary("create table rounds (round int)") })
	second, replica := d.startPatroni("second", login)
	awaitOutput(t, second, "no action") // Patroni does not reload a setting that changes while it starts
	d.survive(func(round int) {
		ok(primary(fmt.Sprintf("insert into rounds values (%d)", round)))(t)
		d.expect(fmt.Sprint(round, "|t"), func() (string, error) { return replica("select count(*), pg_is_in_recovery() from rounds") })
		// Both nodes learn of this change through etcd's API.
		d.put(client, "/service/test/config", fmt.Sprintf(
			`{"ttl":30,"loop_wait":2,"retry_timeout":10,"postgresql":{"parameters":{"work_mem":"1%dMB"}}}`, round))
		for _, sql := range []func(string) (string, error){primary, replica} {
			d.expect(fmt.Sprintf("1%dMB", round), func() (string, error) { return sql("show work_mem") })
		}
	})
	requireEqual(t, "the primary was demoted", strings.Contains(first.Log(), "demot"), false)
	first.End(syscall.SIGTERM)
	d.programs = d.programs[1:]
	d.expect("3|f", func() (string, error) { return replica("select count(*), pg_is_in_recovery() from rounds") })
}
