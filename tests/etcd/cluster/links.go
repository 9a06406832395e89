package cluster

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// links relays the connections between members, so that a test can cut one off without being root.
type links struct {
	sync.Mutex // also guards each member's Process
	isolated   *Member
}

// CutOff holds all traffic between a member and its peers, until it is called with nil. Clients still reach the member.
func (c *Cluster) CutOff(m *Member) {
	if !c.Links {
		c.t.Fatalf("CutOff needs the option Links")
	}
	c.links.Lock()
	defer c.links.Unlock()
	c.links.isolated = m
}

// relayTo returns an address that leads to the peer port of a member.
func (l *links) relayTo(t TB, target *Member) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	Must(t, err)
	t.Cleanup(func() {
		listener.Close()
		target.cluster.CutOff(nil)
	})
	go func() {
		for {
			incoming, err := listener.Accept()
			if err != nil {
				return
			}
			go l.relay(incoming, target)
		}
	}()
	return listener.Addr().String()
}

func (l *links) relay(incoming net.Conn, target *Member) {
	defer incoming.Close()
	source := l.ownerOf(incoming, target.cluster)
	outgoing, err := net.Dial("tcp", target.peer)
	if err != nil {
		return
	}
	defer outgoing.Close()
	go func() {
		io.Copy(gate{l, incoming, source, target}, outgoing)
		incoming.Close()
	}()
	io.Copy(gate{l, outgoing, source, target}, incoming)
}

// ownerOf returns the member that opened a connection, or nil. All members have the same IP address, so it looks for the socket.
func (l *links) ownerOf(connection net.Conn, c *Cluster) *Member {
	local := fmt.Sprintf(":%04X", connection.RemoteAddr().(*net.TCPAddr).Port)
	remote := fmt.Sprintf(":%04X", connection.LocalAddr().(*net.TCPAddr).Port)
	sockets := map[string]bool{}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table)
		for line := range strings.Lines(string(text)) {
			if fields := strings.Fields(line); strings.HasSuffix(fields[1], local) && strings.HasSuffix(fields[2], remote) {
				sockets["socket:["+fields[9]+"]"] = true
			}
		}
	}
	l.Lock()
	defer l.Unlock()
	for _, m := range c.Members {
		if m.Process == nil {
			continue
		}
		files, _ := filepath.Glob(m.procPath("fd/*"))
		for _, file := range files {
			if name, _ := os.Readlink(file); sockets[name] {
				return m
			}
		}
	}
	return nil
}

// gate is a writer that blocks while either end is cut off.
type gate struct {
	links          *links
	out            io.Writer
	source, target *Member
}

func (g gate) Write(data []byte) (int, error) {
	for {
		g.links.Lock()
		isolated := g.links.isolated
		g.links.Unlock()
		if isolated == nil || isolated != g.source && isolated != g.target {
			return g.out.Write(data)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
