package cluster

import (
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"
)

// tenantPorts is the number of tenants that can have their own ports.
const tenantPorts = 8

// reservePort is like FreeAddress for one given port. It fails if another test has reserved that port.
func reservePort(t TB, port int) bool {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	Must(t, err)
	t.Cleanup(func() { syscall.Close(socket) })
	if syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}) != nil {
		return false
	}
	Must(t, syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	return true
}

// freeRange reserves consecutive ports below those that the kernel assigns, and returns the first.
func freeRange(t TB, count int) int {
	first := 0
	Eventually(t, "a range of ports is free", func() error {
		first = 10_000 + rand.IntN(10_000-count)
		for port := first; port < first+count; port++ {
			if !reservePort(t, port) {
				return fmt.Errorf("the port %d is in use", port)
			}
		}
		return nil
	})
	return first
}

func (m *Member) tenantPortFlags() []string {
	first := m.cluster.firstTenantPort
	return []string{
		fmt.Sprintf("--etcd-tenant-ports=%d-%d", first, first+tenantPorts-1), fmt.Sprint("--etcd-port-offset=", m.PortOffset),
	}
}

// OwnPort returns the flag of `kvorumctl tenant` that gives the tenant a port of its own.
func (c *Cluster) OwnPort(tenant string) string {
	if c.ports[tenant] == 0 {
		c.ports[tenant] = c.firstTenantPort + len(c.ports)
	}
	return fmt.Sprint("--port=", c.ports[tenant])
}

// MembersOf returns the members with the addresses of a tenant's port. Use them only to connect.
func (c *Cluster) MembersOf(tenant string) (members []*Member) {
	if c.ports[tenant] == 0 {
		return c.Members
	}
	for _, m := range c.Members {
		view := *m
		view.Address = fmt.Sprint("127.0.0.1:", c.ports[tenant]+m.PortOffset)
		members = append(members, &view)
	}
	return members
}

// AwaitPort waits until the running members listen on a tenant's port, and have applied all earlier writes.
func (c *Cluster) AwaitPort(tenant string) {
	c.t.Helper()
	for _, m := range c.MembersOf(tenant) {
		if !m.stopped {
			m.await("listens for the tenant "+tenant, func() error { return dialOnce(m.Address) })
		}
	}
	c.AwaitHealthy()
}

func dialOnce(address string) error {
	connection, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	return connection.Close()
}
