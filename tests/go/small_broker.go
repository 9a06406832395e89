// Runs a ReplicatedNode without data for ../brokers/broker_test.py, like the small brokers in client/examples.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

var (
	id           = flag.Int("id", 0, "register with this broker id")
	endpoints    = flag.String("endpoints", "", "connect to these controllers")
	tlsDirectory = flag.String("tls-directory", "", "use the certificates in this directory")
	until        = flag.String("until", "", "shut down when this key exists")
	epochFile    = flag.String("epoch-file", "", "keep the broker epoch here after a graceful stop")
	node         *kvorum.ReplicatedNode
)

// admitActiveReplicas reports every replica as caught up, which is correct only without data.
func admitActiveReplicas(ctx context.Context, lead *kvorum.Leadership) error {
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		lead.Recovered()
		for id, broker := range node.Metadata().Brokers {
			lead.CaughtUp(id, broker.Epoch)
		}
	}
	return nil
}

func main() {
	flag.Parse()
	config := kvorum.Config{Endpoints: *endpoints}
	if *tlsDirectory != "" {
		config.TLS = &kvorum.TLSFiles{Dir: *tlsDirectory}
	}
	client, err := kvorum.New(config)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	saved, _ := os.ReadFile(*epochFile)
	previous, _ := strconv.ParseInt(string(saved), 10, 64)
	epoch := int64(-1)
	node, err = client.NewReplicatedNode(kvorum.ReplicatedNodeConfig{ID: int32(*id), Address: "localhost:9092", PreviousEpoch: previous,
		OnMetadata: func(metadata *kvorum.Metadata) error {
			if current := node.Epoch(); current != epoch && current >= 0 {
				epoch = current
				fmt.Printf("registered broker %d with epoch %d\n", *id, epoch)
			}
			fmt.Printf("applied %d epoch %d: %d entries\n", metadata.Position.Offset, metadata.Position.Epoch, len(metadata.Entries))
			if _, exists := metadata.Entries[kvorum.EntryName{Key: *until}]; exists {
				stop()
			}
			return nil
		}})
	if err == nil {
		err = node.Serve(ctx, admitActiveReplicas)
	}
	if err == nil && *epochFile != "" {
		err = os.WriteFile(*epochFile, strconv.AppendInt(nil, node.Epoch(), 10), 0o600)
	}
	if err != nil {
		log.Fatal(err)
	}
}
