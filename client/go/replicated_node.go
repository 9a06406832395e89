package kvorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// ReplicatedNodeConfig describes one broker. Address is required.
type ReplicatedNodeConfig struct {
	// ID is the broker's id. It must stay the same for as long as the broker keeps its data.
	ID int32
	// Address is the host:port on which the broker accepts connections. Listen before [ReplicatedNode.Serve],
	// because the controller takes a refused connection as evidence of a crash.
	Address string
	// Topics are the replicated topics to serve, which need not exist yet. The default is all of them.
	Topics []string
	// Rack is the broker's failure domain.
	Rack string
	// PreviousEpoch is the [ReplicatedNode.Epoch] of the last process, if that stopped with all its data
	// on disk. Without it, the controller assumes that the broker's replicas have lost data.
	PreviousEpoch int64
	// Features are the levels that the broker supports. Unless they include metadata.version, the node
	// declares the level that this library can read.
	Features []*v1.SupportedFeature
	// OnMetadata is called after each snapshot and commit, which is acknowledged when it returns.
	// An error rejects the commit and stops the node.
	OnMetadata func(*Metadata) error
	// LogEnds returns the end of each replica's log, by which leaders are chosen after a restore.
	LogEnds func() []*v1.PartitionLogEnd
	// StopTimeout is how long a stopping node waits for its leaderships to move. The default is 15 s.
	StopTimeout time.Duration
}

// ReplicatedNode is a broker of replicated topics. It keeps the broker's session and a copy of the
// metadata, acknowledges commits, and changes the in-sync replicas. Your code replicates the data.
type ReplicatedNode struct {
	config     ReplicatedNodeConfig
	session    *brokerSession
	keeper     *isrKeeper
	hasStarted atomic.Bool

	handlers    sync.WaitGroup
	lastHandler sync.Map // for each partitionKey with a running handler, a channel that is closed at its end
}

// NewReplicatedNode checks config and returns a node, which does nothing until [ReplicatedNode.Serve].
func (c *Client) NewReplicatedNode(config ReplicatedNodeConfig) (*ReplicatedNode, error) {
	endpoint, err := c.nodeEndpoint(config.Address)
	if err != nil {
		return nil, err
	}
	if config.StopTimeout < 0 {
		return nil, invalidArgument("the node's stop timeout must not be negative")
	}
	config.StopTimeout = cmp.Or(config.StopTimeout, 15*time.Second)
	config.Topics = slices.Compact(slices.Sorted(slices.Values(config.Topics)))
	known := &v1.SupportedFeature{Name: "metadata.version", MinLevel: minMetadataLevel, MaxLevel: maxMetadataLevel}
	if !slices.ContainsFunc(config.Features, func(feature *v1.SupportedFeature) bool { return feature.GetName() == known.Name }) {
		config.Features = append(slices.Clip(config.Features), known)
	}
	registration := &v1.RegisterBrokerRequest{BrokerId: config.ID, Endpoints: []*v1.Endpoint{endpoint}, Rack: config.Rack,
		Topics: config.Topics, Features: config.Features, PreviousBrokerEpoch: cmp.Or(config.PreviousEpoch, -1)}
	return &ReplicatedNode{config: config, session: newBrokerSession(c, registration, config.LogEnds),
		keeper: newISRKeeper(config.ID, config.Topics)}, nil
}

// Serve runs handler for each leadership, and waits through outages. When ctx ends, it has the
// leaderships moved and returns nil. It fails if the cluster refuses the node, a callback fails, or the
// client is closed. It always returns after the last handler, and can be called only once.
func (n *ReplicatedNode) Serve(ctx context.Context, handler LeaderHandler) error {
	if n.hasStarted.Swap(true) {
		return invalidArgument("a node can serve only once; create a new one")
	}
	client, values := n.session.client, context.WithoutCancel(ctx)
	life, end := untilEither(values, client.life)
	failure, fail := context.WithCancelCause(client.life)
	defer fail(nil)
	stop, release := untilEither(ctx, failure)
	defer release()
	var workers sync.WaitGroup
	workers.Go(func() { n.keeper.run(life, n.session) })
	workers.Go(func() {
		if err := n.follow(life, func(l *Leadership) { n.start(l, handler, fail) }); life.Err() == nil {
			n.keeper.close() // the node would not notice their end
			fail(err)
		}
	})
	defer context.AfterFunc(stop, func() {
		sleep(life, n.config.StopTimeout)
		end()
	})()
	if err := n.session.run(life, stop); err != nil {
		fail(err)
	}
	end()
	workers.Wait()
	n.keeper.close()
	n.handlers.Wait()
	return context.Cause(failure)
}

// follow applies the metadata from the first registration until ctx ends or an error occurs.
func (n *ReplicatedNode) follow(ctx context.Context, start func(*Leadership)) error {
	select {
	case <-n.session.registered:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	config := SubscribeConfig{Name: fmt.Sprint("node ", n.config.ID), BrokerID: &n.config.ID}
	for update, err := range n.session.client.Subscribe(ctx, config) {
		if err == nil {
			err = n.apply(context.WithoutCancel(ctx), update, start)
		}
		if rejected, ok := errors.AsType[*ApplyError](err); ok {
			n.session.setRejected(rejected)
		}
		if err != nil {
			return err
		}
		n.session.setApplied(update.Position)
	}
	return nil
}

func (n *ReplicatedNode) apply(parent context.Context, update Update, start func(*Leadership)) error {
	next, err := n.Metadata().Apply(update)
	if err != nil {
		return err
	}
	for _, name := range n.config.Topics {
		if next.Topics[name].IsExclusive {
			return invalidArgument("topic '%s' is exclusive; serve it with a Node", name)
		}
	}
	gained := n.keeper.update(parent, next, n.Epoch())
	if n.config.OnMetadata != nil {
		if err := n.config.OnMetadata(next); err != nil {
			return &ApplyError{update.Position.Offset - 1, err}
		}
	}
	for _, l := range gained {
		start(l)
	}
	return nil
}

// start runs handler after the partition's previous one, unless the leadership has ended by then.
func (n *ReplicatedNode) start(l *Leadership, handler LeaderHandler, fail func(error)) {
	key, done := partitionKey{l.Topic, l.Partition}, make(chan struct{})
	previous, hasPrevious := n.lastHandler.Swap(key, done)
	n.handlers.Go(func() {
		defer close(done)
		defer n.lastHandler.CompareAndDelete(key, done)
		if hasPrevious {
			<-previous.(chan struct{})
		}
		if l.ctx.Err() != nil {
			return
		}
		if err := handler(l.ctx, l); err != nil && l.ctx.Err() == nil {
			fail(fmt.Errorf("kvorum: the handler of partition %d of topic '%s' has failed: %w", l.Partition, l.Topic, err))
		}
	})
}

// Metadata returns the node's newest copy of the metadata. It is empty at first, and can be older
// than the node's registration until [Broker.Epoch] equals [ReplicatedNode.Epoch].
func (n *ReplicatedNode) Metadata() *Metadata {
	n.keeper.mu.RLock()
	defer n.keeper.mu.RUnlock()
	return n.keeper.metadata
}

// Leadership returns the node's leadership of a partition, or nil. Its handler may not have started yet.
func (n *ReplicatedNode) Leadership(topic string, partition int32) *Leadership {
	n.keeper.mu.RLock()
	defer n.keeper.mu.RUnlock()
	return n.keeper.leaderships[partitionKey{topic, partition}]
}

// Epoch returns the broker epoch, or -1 while the node is not registered. It keeps its last value
// after [ReplicatedNode.Serve] has returned.
func (n *ReplicatedNode) Epoch() int64 { return n.session.epoch.Load() }
