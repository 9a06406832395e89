// Example is a sharded service that counts the requests for each key of the topic "shards".
// The counts are in memory, so they start again when a shard moves.
//
//	kvorumctl topic create shards --exclusive --partitions 12
//	go run ./example -address localhost:8001
//	curl localhost:8001/some-key
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

type counts struct {
	sync.Mutex
	byKey map[string]int
}

func main() {
	endpoints := flag.String("endpoints", "localhost:7400", "the controllers")
	address := flag.String("address", "localhost:8001", "this node's host:port")
	flag.Parse()
	if err := run(*endpoints, *address); err != nil {
		log.Fatal(err)
	}
}

func run(endpoints, address string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := kvorum.New(kvorum.Config{Endpoints: endpoints})
	if err != nil {
		return err
	}
	defer client.Close()
	node, err := client.NewNode(kvorum.NodeConfig{Address: address, Topics: []string{"shards"}})
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := strings.TrimPrefix(r.URL.Path, "/")
		shard := node.ShardFor("shards", key)
		if shard == nil {
			http.Error(w, "this node does not serve the key", http.StatusMisdirectedRequest)
			return
		}
		state := shard.State().(*counts)
		state.Lock()
		defer state.Unlock()
		state.byKey[key]++
		fmt.Fprintln(w, state.byKey[key])
	}))
	return node.Serve(ctx, func(_ context.Context, shard *kvorum.Shard) error {
		return shard.Serve(&counts{byKey: map[string]int{}})
	})
}
