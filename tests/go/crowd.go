// Runs many nodes of the topic "crowd" for ../partitions/idle_nodes_bench.py, until SIGTERM.
// It prints the number of open shards four times a second. Usage: crowd ENDPOINTS COUNT
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	count, err := strconv.Atoi(os.Args[2])
	check(err)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var open atomic.Int64
	results := make(chan error)
	for number := range count {
		client, err := kvorum.New(kvorum.Config{Endpoints: os.Args[1]})
		check(err)
		// With equal addresses, each registration would count as a crash of the previous node.
		address := fmt.Sprintf("127.0.0.1:%d", number+1)
		node, err := client.NewNode(kvorum.NodeConfig{Address: address, Topics: []string{"crowd"}})
		check(err)
		go func() {
			results <- node.Serve(ctx, func(_ context.Context, shard *kvorum.Shard) error {
				if err := shard.Claim(); err != nil {
					return err
				}
				open.Add(1)
				defer open.Add(-1)
				return shard.Serve(nil)
			})
		}()
	}
	for ticks := time.Tick(250 * time.Millisecond); count > 0; {
		select {
		case <-ticks:
			fmt.Println("open", open.Load())
		case err := <-results:
			check(err)
			count--
		}
	}
}
