package kvorum

import (
	"cmp"
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// NodeConfig describes one process of a partitioned service. Address and Topics are required.
type NodeConfig struct {
	// Address is the host:port that routers return.
	Address string
	// Topics are the exclusive topics to serve, which need not exist yet.
	Topics []string
	// Name identifies the node to operators. The default is the host's name.
	Name string
	// Rack is the node's failure domain.
	Rack string
	// Lease is how long the partitions have no owner after a crash. The default is 9 s.
	Lease time.Duration
	// PrepareTimeout is how long a handler can delay a move before it calls [Shard.Claim].
	// The node then declines the move. The default is 5 min.
	PrepareTimeout time.Duration
	// StopTimeout is how long a stopping node waits for its successors to get ready. The default is 15 s.
	StopTimeout time.Duration
	// Capacity is the node's size relative to the other nodes, from 0.001 to 1,000,000. It is never a
	// limit. The default, 0, counts as the mean of the others.
	Capacity float64
	// Witness is the path of the socket of `kvorumctl node witness`, which ends the lease as soon as
	// this process has exited. Nothing may forward the socket. By default, a crash waits for the lease.
	Witness string
}

// Node serves exclusive topics. No other node owns a partition while this one does. It has no
// fixed id, and its registration ends with its lease.
type Node struct {
	client     *Client
	config     NodeConfig
	endpoint   *v1.Endpoint
	table      *shardTable
	witness    *witness // nil if there is none
	hasStarted atomic.Bool
	isActive   atomic.Bool // neither fenced nor stopping
	// These two are from the last answer.
	isProven, isFailing atomic.Bool
}

// NewNode checks config and returns a node, which does nothing until [Node.Serve].
func (c *Client) NewNode(config NodeConfig) (*Node, error) {
	endpoint, err := c.nodeEndpoint(config.Address)
	switch {
	case err != nil:
		return nil, err
	case len(config.Topics) == 0:
		return nil, invalidArgument("the node has no topics; name the exclusive topics that it serves")
	case min(config.Lease, config.PrepareTimeout, config.StopTimeout) < 0:
		return nil, invalidArgument("the node's lease and timeouts must not be negative")
	case config.Capacity != 0 && !(config.Capacity >= 0.001 && config.Capacity <= 1e6):
		return nil, invalidArgument("the node's capacity is %v, but must be from 0.001 to 1,000,000", config.Capacity)
	case len(config.Witness) > maxSocketPath || strings.ContainsRune(config.Witness, 0):
		return nil, invalidArgument("the witness's path must have at most %d bytes, and no NUL", maxSocketPath)
	}
	if config.Name == "" {
		config.Name, _ = os.Hostname() // a name is optional
	}
	config.Topics = slices.Compact(slices.Sorted(slices.Values(config.Topics)))
	config.Lease = cmp.Or(config.Lease, 9*time.Second)
	config.PrepareTimeout = cmp.Or(config.PrepareTimeout, 5*time.Minute)
	config.StopTimeout = cmp.Or(config.StopTimeout, 15*time.Second)
	return &Node{client: c, config: config, table: newShardTable(config, c.config.Logger), endpoint: endpoint}, nil
}

func (c *Client) nodeEndpoint(address string) (*v1.Endpoint, error) {
	host, portText, _ := net.SplitHostPort(address)
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || host == "" || port == 0 {
		return nil, invalidArgument("the node's address '%s' is not host:port", address)
	}
	if net.ParseIP(host).IsUnspecified() {
		c.config.Logger.Warn("kvorum: the node's address is a wildcard; give it one that its callers can reach",
			"address", address)
	}
	return &v1.Endpoint{Name: "SERVICE", Host: host, Port: uint32(port)}, nil
}

// Serve runs handler for each shard that the node is given, and waits through outages. When ctx
// ends, it hands the shards over and returns nil. It fails if the cluster refuses the node, or the
// client is closed. It always returns after the last handler, and can be called only once.
func (n *Node) Serve(ctx context.Context, handler Handler) error {
	if n.hasStarted.Swap(true) {
		return invalidArgument("a node can serve only once; create a new one")
	}
	n.table.parent, n.table.handler = context.WithoutCancel(ctx), handler
	if n.config.Witness != "" {
		n.witness = connectWitness(n.config.Witness, n.client.config.Logger)
		defer n.witness.close() // this ends the lease, so it must follow the last handler
	}
	defer n.table.close()
	return keepLease(ctx, n)
}

// Ready reports whether the node holds its lease, unless it serves nothing and its last attempt has failed.
func (n *Node) Ready() bool { return n.holdsLease() && (!n.isFailing.Load() || n.table.hasOpenShard()) }

// Proven reports whether the node has opened a shard, or there is none to try. Use it for a readiness probe.
func (n *Node) Proven() bool { return n.holdsLease() && (n.isProven.Load() || n.table.hasOpenShard()) }

func (n *Node) holdsLease() bool { return n.isActive.Load() && n.table.expireIfDue() > 0 }

// Shard returns the shard of a partition if this node serves it, or else nil. Like [Shard.Owned],
// it reads the clock.
func (n *Node) Shard(topic string, partition int32) *Shard {
	n.table.mu.RLock()
	defer n.table.mu.RUnlock()
	return n.table.findOpen(partitionKey{topic, partition})
}

// ShardFor is like [Node.Shard] for the partition of a key. Unlike a router, it is never outdated.
func (n *Node) ShardFor(topic, key string) *Shard {
	n.table.mu.RLock()
	defer n.table.mu.RUnlock()
	return n.table.findOpenFor(topic, key)
}
