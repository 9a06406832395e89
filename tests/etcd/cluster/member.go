package cluster

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

func (c *Cluster) url(address string) string {
	if c.TLS {
		return "https://" + address
	}
	return "http://" + address
}

// URL returns the URL of the member's etcd API.
func (m *Member) URL() string { return m.cluster.url(m.Address) }

// WebURL returns the URL of a controller's web UI and metrics.
func (m *Member) WebURL() string { return "http://" + m.web }

// OwnAPIAddress returns the address of Kvorum's own API, or of etcd's on etcd.
func (m *Member) OwnAPIAddress() string {
	if m.cluster.Etcd {
		return m.Address
	}
	return m.native
}

// PeerURL returns the URL at which the other members reach a member of etcd.
func (m *Member) PeerURL() string { return m.cluster.url(m.advertisedPeer) }

// DataDir returns the member's data directory.
func (m *Member) DataDir() string { return filepath.Join(m.cluster.Dir, fmt.Sprint("data-", m.ID)) }

func (m *Member) certificates() string {
	return m.cluster.Certificates(fmt.Sprint("controller-", m.ID))
}

// etcdIdentity returns the flags that etcd and etcdutl share.
func (m *Member) etcdIdentity() []string {
	var peers []string
	for _, peer := range m.cluster.Members {
		peers = append(peers, fmt.Sprintf("m%d=%s", peer.ID, m.cluster.url(peer.advertisedPeer)))
	}
	return []string{
		fmt.Sprint("--name=m", m.ID), "--data-dir", m.DataDir(), "--initial-cluster", strings.Join(peers, ","),
		"--initial-advertise-peer-urls", m.cluster.url(m.advertisedPeer),
	}
}

func (m *Member) etcdFlags() []string {
	flags := append(m.etcdIdentity(), "--listen-client-urls", m.URL(), "--advertise-client-urls", m.URL(),
		"--listen-peer-urls", m.cluster.url(m.peer), "--log-level=error")
	if dir := m.certificates(); m.cluster.TLS {
		flags = append(flags, "--cert-file", dir+"/tls.crt", "--key-file", dir+"/tls.key", "--peer-cert-file", dir+"/tls.crt",
			"--peer-key-file", dir+"/tls.key", "--peer-trusted-ca-file", dir+"/ca.crt")
		if m.cluster.RequireCertificates {
			flags = append(flags, "--client-cert-auth", "--trusted-ca-file", dir+"/ca.crt")
		}
	}
	return flags
}

func (m *Member) kvorumFlags() []string {
	flags := []string{
		"run", fmt.Sprint("--node-id=", m.ID), "--data-dir", m.DataDir(), "--client-listener", m.native, "--http-listener", m.web,
		"--controller-listener", m.peer, "--controller-advertised", m.advertisedPeer,
		"--etcd-listener", m.Address, "--etcd-advertised", m.Address,
	}
	flags = slices.Concat(flags, m.tenantPortFlags(), m.cluster.loopFlags())
	if m.cluster.TLS {
		flags = append(flags, "--tls-directory", m.certificates())
		if !slices.Contains(m.cluster.Flags, "--authorization=on") {
			flags = append(flags, "--authorization=off")
		}
	}
	return flags
}

// Launch starts the member without waiting for it.
func (m *Member) Launch() {
	c := m.cluster
	name, dir, flags := "kvorumd", Programs, m.kvorumFlags()
	if c.Etcd {
		name, dir, flags = "etcd", EtcdPrograms, m.etcdFlags()
	}
	log := filepath.Join(c.Dir, fmt.Sprintf("%s-%d.log", name, m.ID))
	command := Command(cmp.Or(c.EtcdProgram, filepath.Join(dir, name)), append(flags, c.Flags...)...)
	command.Env = append(command.Env, c.Environment...)
	c.links.Lock()
	defer c.links.Unlock()
	m.Process, m.stopped = Spawn(c.t, log, command), false
}

// Stop ends the member with a signal. It fails the test if the member had already crashed.
func (m *Member) Stop(signal syscall.Signal) {
	m.requireNoCrash()
	m.stopped = true
	m.End(signal)
}

// Kill ends the member as a crash would.
func (m *Member) Kill() { m.Stop(syscall.SIGKILL) }

func (m *Member) requireNoCrash() {
	if !m.stopped && !m.Running() {
		m.cluster.t.Fatalf("member %d has ended unexpectedly: %s", m.ID, m.Tail())
	}
}

func (m *Member) await(what string, check func() error) {
	m.cluster.t.Helper()
	Eventually(m.cluster.t, fmt.Sprintf("member %d %s", m.ID, what), func() error {
		m.requireNoCrash()
		return check()
	})
}
