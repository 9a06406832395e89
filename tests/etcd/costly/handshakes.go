package costly

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"sync"
)

// handshakeMethod is a load's method if its callers only open TLS connections. The search never draws it, because
// such a load needs another kind of cluster.
const handshakeMethod = "Handshake"

// NeedsTLS reports whether the load must run on a cluster with TLS.
func (l Load) NeedsTLS() bool { return l["a.method"] == handshakeMethod }

// Unsearched returns the saved loads that a new search cannot find again.
func Unsearched() []Finding {
	return slices.DeleteFunc(Saved(), func(f Finding) bool { return !f.Load.NeedsTLS() })
}

// turnConn gives up its turn while it waits for the server.
type turnConn struct {
	net.Conn
	turn *sync.Mutex
}

func (c *turnConn) Read(buffer []byte) (int, error) {
	c.turn.Unlock()
	defer c.turn.Lock()
	return c.Conn.Read(buffer)
}

// shakeHandsInTurn computes only while it holds `turn`. Thousands of runnable goroutines would keep a quiet client in
// this process from renewing its lease.
func shakeHandsInTurn(ctx context.Context, address string, config *tls.Config, turn *sync.Mutex) (net.Conn, error) {
	connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	config = config.Clone()
	config.ServerName, _, _ = net.SplitHostPort(address)
	turn.Lock()
	defer turn.Unlock()
	if err = tls.Client(&turnConn{connection, turn}, config).HandshakeContext(ctx); err != nil {
		connection.Close()
	}
	return connection, err
}

// shakeHands opens a connection for each caller at once, and closes them when all handshakes have ended.
func (s *state) shakeHands(ctx context.Context, connections int, count *tally) {
	var turn sync.Mutex
	var handshakes, callers sync.WaitGroup
	handshakes.Add(connections)
	for range connections {
		callers.Go(func() {
			count.sent.Add(1)
			connection, err := shakeHandsInTurn(ctx, s.address, s.tls, &turn)
			handshakes.Done()
			if err != nil {
				count.refuse(err.Error())
				return
			}
			count.accepted.Add(1)
			handshakes.Wait()
			connection.Close()
		})
	}
	callers.Wait()
}
