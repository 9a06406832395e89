// Package cluster runs Kvorum or etcd as real processes on loopback, behind one interface.
package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// Programs is the directory of kvorumd and kvorumctl, and EtcdPrograms that of etcd, etcdctl and etcdutl.
var Programs, EtcdPrograms string

// Tenant is the name of the tenant that Start creates.
const Tenant = "test"

// Options describe a cluster. The default is three Kvorum controllers with an anonymous tenant.
type Options struct {
	Etcd        bool
	Size        int
	Loops       int      // of each controller; 0 uses the variable Loops
	Flags       []string // for every server
	Environment []string // for every server, as NAME=VALUE
	TenantFlags []string
	NoTenant    bool
	TLS         bool   // for all connections; the users admin, alice and bob get certificates
	Links       bool   // routes the traffic between members through relays, for CutOff
	Snapshot    string // a file that etcd starts from

	// These apply only to etcd.
	EtcdProgram         string   // replaces the one in EtcdPrograms
	Addresses           []string // of the members' APIs, instead of free ones
	RequireCertificates bool     // of clients; it needs TLS
}

// Cluster is a set of running members.
type Cluster struct {
	Options
	Dir     string
	Members []*Member
	t       TB
	links   links

	firstTenantPort int
	ports           map[string]int // by tenant
}

// Member is one server. Its addresses survive restarts.
type Member struct {
	*Process
	ID      int
	Address string // of etcd's API
	// PortOffset is added to the ports of tenants.
	PortOffset int
	cluster    *Cluster
	stopped    bool // by the test

	native, web, peer, advertisedPeer string
}

// Start creates a cluster, and returns when all members serve. The cluster ends with the test.
func Start(t TB, options Options) *Cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "kvorum-test-")
	Must(t, err)
	c := &Cluster{Options: options, Dir: dir, t: t, ports: map[string]int{}}
	t.Cleanup(c.remove)
	if c.Size == 0 {
		c.Size = 3
	}
	c.firstTenantPort = freeRange(t, c.Size*tenantPorts)
	if c.TLS {
		c.run(Command(filepath.Join(Programs, "kvorumctl"), "tls", "dev-certificates", c.Certificates(""), "--users=alice,bob"))
	}
	for id := 1; id <= c.Size; id++ {
		m := &Member{ID: id, Address: FreeAddress(t), cluster: c, native: FreeAddress(t), web: FreeAddress(t), peer: FreeAddress(t)}
		m.advertisedPeer, m.PortOffset = m.peer, (id-1)*tenantPorts
		if c.Addresses != nil {
			m.Address = c.Addresses[id-1]
		}
		if c.Links {
			m.advertisedPeer = c.links.relayTo(t, m)
		}
		c.Members = append(c.Members, m)
	}
	c.launchFrom(c.Snapshot)
	if !c.Etcd {
		c.initialize()
		if !c.NoTenant {
			c.CreateTenant(Tenant, "User:ANONYMOUS", c.TenantFlags...)
		}
	}
	c.AwaitHealthy()
	return c
}

// launchFrom starts all members. etcd's first restore the snapshot file, unless its name is empty.
func (c *Cluster) launchFrom(snapshot string) {
	for _, m := range c.Members {
		if c.Etcd && snapshot != "" {
			c.run(Command(filepath.Join(EtcdPrograms, "etcdutl"), append([]string{"snapshot", "restore", snapshot}, m.etcdIdentity()...)...))
		}
		m.Launch()
	}
}

func (c *Cluster) remove() {
	for _, m := range c.Members {
		if c.t.Failed() && m.Process != nil {
			c.t.Logf("%s", m.Tail())
		}
	}
	os.RemoveAll(c.Dir)
}

func (c *Cluster) run(command *exec.Cmd) string {
	c.t.Helper()
	output, err := Output(command)
	Must(c.t, err)
	return output
}

func (c *Cluster) initialize(flags ...string) {
	for _, m := range c.Members {
		m.await("listens", func() error { return get(nil, m.WebURL()+"/livez") })
	}
	c.Ctl(append([]string{"cluster", "init"}, flags...)...)
}

// Backup saves the whole cluster in a file.
func (c *Cluster) Backup(file string) {
	if !c.Etcd {
		c.Ctl("backup", "save", file)
		return
	}
	snapshot, err := c.Client(clientv3.Config{}).SnapshotWithVersion(context.Background())
	Must(c.t, err)
	defer snapshot.Snapshot.Close()
	content, err := io.ReadAll(snapshot.Snapshot)
	Must(c.t, err)
	Must(c.t, os.WriteFile(file, content, 0o600))
}

// RestoreWithoutResume replaces all members with ones that start from a backup.
func (c *Cluster) RestoreWithoutResume(backup string) {
	for _, m := range c.Members {
		m.Kill()
		Must(c.t, os.RemoveAll(m.DataDir()))
	}
	c.launchFrom(backup)
	if !c.Etcd {
		c.initialize("--from-backup", backup)
	}
}

// Restore also lets the tenants serve, at once as on etcd.
func (c *Cluster) Restore(backup string) {
	c.RestoreWithoutResume(backup)
	if !c.Etcd {
		c.Ctl("cluster", "resume", "--lock-holders-stopped")
	}
	c.AwaitHealthy()
}

// Endpoints returns the value of kvorumctl's flag --endpoints.
func (c *Cluster) Endpoints() string {
	var endpoints []string
	for _, m := range c.Members {
		endpoints = append(endpoints, m.native)
	}
	return strings.Join(endpoints, ",")
}

// CtlCommand returns a kvorumctl command for this cluster.
func (c *Cluster) CtlCommand(args ...string) *exec.Cmd {
	common := []string{"--endpoints", c.Endpoints()}
	if !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--timeout=") }) {
		common = append(common, "--timeout=60s")
	}
	if c.TLS {
		common = append(common, "--tls-directory", c.Certificates("admin"))
	}
	return Command(filepath.Join(Programs, "kvorumctl"), append(common, args...)...)
}

// Ctl runs a kvorumctl command that must succeed, and returns its output.
func (c *Cluster) Ctl(args ...string) string {
	c.t.Helper()
	return c.run(c.CtlCommand(args...))
}

// CreateTenant returns when all members serve the new tenant. Beside the anonymous tenant that Start
// creates, it gets a port of its own.
func (c *Cluster) CreateTenant(name, principal string, flags ...string) {
	c.t.Helper()
	if !c.NoTenant && name != Tenant {
		flags = append([]string{c.OwnPort(name)}, flags...)
	}
	c.Ctl(append([]string{"tenant", "create", name, "--principal", principal}, flags...)...)
	c.AwaitPort(name)
}

// File writes a file into the cluster's directory, and returns its path.
func (c *Cluster) File(name, content string) string {
	path := filepath.Join(c.Dir, name)
	Must(c.t, os.WriteFile(path, []byte(content), 0o644))
	return path
}

// AwaitHealthy waits for a linearizable read on each running member, which has then applied all earlier writes.
func (c *Cluster) AwaitHealthy() {
	c.t.Helper()
	user := ""
	if c.RequireCertificates {
		user = "admin"
	}
	for _, m := range c.Members {
		if !m.stopped {
			m.await("is healthy", func() error { return get(c.TLSConfig(user), m.URL()+"/health") })
		}
	}
}

func get(config *tls.Config, url string) error {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	response, err := client.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", url, response.Status, body)
	}
	return nil
}

// Restart ends all members with the signal, starts them again, and waits until they serve.
func (c *Cluster) Restart(signal syscall.Signal) {
	c.t.Helper()
	var ending sync.WaitGroup
	for _, m := range c.Members {
		ending.Go(func() { m.Stop(signal) })
	}
	ending.Wait()
	for _, m := range c.Members {
		m.Launch()
	}
	c.AwaitHealthy()
}

// Leader waits for a leader among the running members.
func (c *Cluster) Leader() (leader *Member) {
	c.t.Helper()
	if !c.Etcd {
		var reply struct {
			Header struct {
				NodeID int `json:"node_id"`
			}
		}
		Must(c.t, json.Unmarshal([]byte(c.Ctl("-o", "json", "broker", "list")), &reply))
		return c.Members[reply.Header.NodeID-1]
	}
	client := c.Client(clientv3.Config{})
	defer client.Close()
	Eventually(c.t, "etcd has a leader", func() error {
		for _, leader = range c.Members {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			status, err := client.Status(ctx, leader.URL())
			cancel()
			if err == nil && status.Leader == status.Header.MemberId {
				return nil
			}
		}
		return fmt.Errorf("no member leads")
	})
	return leader
}

// Others returns all members but one.
func (c *Cluster) Others(except *Member) (others []*Member) {
	for _, m := range c.Members {
		if m != except {
			others = append(others, m)
		}
	}
	return others
}

// URLs returns the client URLs of the members.
func URLs(members ...*Member) (urls []string) {
	for _, m := range members {
		urls = append(urls, m.URL())
	}
	return urls
}

// Certificates returns the directory with an identity's tls.crt, tls.key and ca.crt.
func (c *Cluster) Certificates(identity string) string {
	return filepath.Join(c.Dir, "certificates", identity)
}

// TLSConfig returns the configuration of a user, or of an anonymous client for "". It is nil without TLS.
func (c *Cluster) TLSConfig(user string) *tls.Config {
	if !c.TLS {
		return nil
	}
	dir := c.Certificates(user)
	authority, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	Must(c.t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	if user != "" {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"))
		Must(c.t, err)
		config.Certificates = []tls.Certificate{pair}
	}
	return config
}

// Client returns etcd's client. By default it is anonymous and uses all members.
func (c *Cluster) Client(config clientv3.Config) *clientv3.Client {
	c.t.Helper()
	if config.Endpoints == nil {
		config.Endpoints = URLs(c.Members...)
	}
	if config.TLS == nil {
		config.TLS = c.TLSConfig("")
	}
	config.Logger, config.DialTimeout = zap.NewNop(), Timeout
	client, err := clientv3.New(config)
	Must(c.t, err)
	c.t.Cleanup(func() { client.Close() })
	return client
}
