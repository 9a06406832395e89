// Broker is a replicated message broker with its own producer and consumer.
// docs/development/example-broker.md explains how to run it.
//
// Kvorum chooses each partition's leader, and stores its in-sync replicas (ISR), the topics' settings and
// the consumers' offsets. The broker stores and replicates the messages. Read the files in this order:
//
//	main.go      registers the broker
//	leader.go    accepts messages, and copies them to the followers
//	follower.go  stores the leader's messages
//	api.go       serves producers and consumers over HTTP
//	log.go       keeps one replica in a file
//	client.go    has the commands produce and consume
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"log"
	"math"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

// epochFile has the broker epoch of the last graceful stop. After a crash that epoch is outdated, so
// Kvorum no longer counts this broker's replicas as in sync.
const epochFile = "epoch"

type broker struct {
	id      int32
	node    *kvorum.ReplicatedNode
	offsets kvorum.Entries // of the consumer groups
	store   *store
}

func serve(arguments []string) error {
	flags := flag.NewFlagSet("broker serve", flag.ExitOnError)
	id := flags.Int("id", -1, "register with this broker id")
	address := flags.String("address", "", "register this `host:port`, which clients and other brokers must reach")
	listen := flags.String("listen", "", "listen on this `host:port` instead of the registered one")
	dir := flags.String("data", "", "keep the messages in this `directory`")
	if flags.Parse(arguments); *id < 0 || *id > math.MaxInt32 || *address == "" || *dir == "" || flags.NArg() > 0 {
		return errors.New("usage: broker serve --id ID --address HOST:PORT --data DIRECTORY")
	}
	client, err := kvorum.New(kvorum.ConfigFromEnvironment())
	if err != nil {
		return err
	}
	defer client.Close()
	b := &broker{id: int32(*id), offsets: client.Namespace("offsets")}
	if b.store, err = openStore(*dir); err != nil {
		return err
	}

	saved, _ := os.ReadFile(filepath.Join(*dir, epochFile))
	previousEpoch, _ := strconv.ParseInt(string(saved), 10, 64)
	b.node, err = client.NewReplicatedNode(kvorum.ReplicatedNodeConfig{
		ID: b.id, Address: *address, PreviousEpoch: previousEpoch, LogEnds: b.store.logEnds})
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", cmp.Or(*listen, *address))
	if err != nil {
		return err
	}
	server := &http.Server{Handler: b.routes(), ReadHeaderTimeout: time.Minute}
	go server.Serve(listener)
	defer server.Close()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log.Printf("broker %d is listening on %s", b.id, listener.Addr())
	if err := b.node.Serve(ctx, b.lead); err != nil {
		return err
	}
	if b.node.Epoch() < 0 {
		return nil // the broker is not registered, so the saved epoch is the best that it has
	}
	return os.WriteFile(filepath.Join(*dir, epochFile), strconv.AppendInt(nil, b.node.Epoch(), 10), 0o600)
}

func main() {
	log.SetFlags(0)
	commands := map[string]func([]string) error{"serve": serve, "produce": produce, "consume": consume}
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		log.Fatal("usage: broker serve|produce|consume [--help]")
	}
	if err := commands[os.Args[1]](os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}
