package etcd_test

import (
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var securedFlags = []string{"--authorization=on", "--super-users=User:admin"}

func awaitClosed(t *testing.T, m *cluster.Member) {
	t.Helper()
	cluster.Eventually(t, m.Address+" is closed", func() error {
		connection, err := net.Dial("tcp", m.Address)
		if err != nil {
			return nil
		}
		connection.Close()
		return fmt.Errorf("it accepts connections")
	})
}

func TestAMemberKeepsItsOffset(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true})
	m := c.Members[0]
	addOpenTenant(c, "first")
	addOpenTenant(c, "second")
	m.Stop(syscall.SIGTERM)
	m.PortOffset = 1 // the first tenant would get the second's port
	m.Launch()
	awaitOutput(t, m.Process, "set etcd-port-offset to 0 again")
	m.PortOffset = 0
	awaitClosed(t, c.MembersOf("second")[0])

	m.Stop(syscall.SIGTERM)
	occupant := ok(net.Listen("tcp", c.MembersOf("first")[0].Address))(t)
	m.Launch()
	awaitOutput(t, m.Process, "another process uses the port")
	c.AwaitPort("second")
	occupant.Close()
	c.AwaitPort("first")
	requireEqual(t, "lines about the occupied port", strings.Count(m.Log(), "another process uses the port"), 1)
}
