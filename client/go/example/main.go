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
	byKey    map[string]int
	isClosed bool
}

// add returns the key's new count, or false if the shard is closed.
func (c *counts) add(key string) (int, bool) {
	c.Lock()
	defer c.Unlock()
	if c.isClosed {
		return 0, false
	}
	c.byKey[key]++
	return c.byKey[key], true
}

// close waits for the request in progress, and makes later ones fail.
func (c *counts) close() {
	c.Lock()
	defer c.Unlock()
	c.isClosed = true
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
	http.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !node.Proven() {
			http.Error(w, "not ready", http.StatusServiceUnavailable)
		}
	})
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		key := strings.TrimPrefix(r.URL.Path, "/")
		if shard := node.ShardFor("shards", key); shard != nil {
			if count, isOpen := shard.State().(*counts).add(key); isOpen {
				fmt.Fprintln(w, count)
				return
			}
		}
		http.Error(w, "this node does not serve the key", http.StatusMisdirectedRequest)
	})
	go http.Serve(listener, nil)
	return node.Serve(ctx, func(_ context.Context, shard *kvorum.Shard) error {
		state := &counts{byKey: map[string]int{}}
		defer state.close() // the next owner starts when the handler returns
		return shard.Serve(state)
	})
}
