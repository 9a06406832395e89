package kvorum_test

import (
	"context"
	"errors"
	"fmt"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

func ExampleEntries_Put() {
	ctx, client := context.Background(), connect()
	defer client.Close()

	must(client.Put(ctx, "color", []byte("red"), kvorum.IfVersion(0)))
	_, err := client.Put(ctx, "color", []byte("blue"), kvorum.IfVersion(0))
	fmt.Println(errors.Is(err, kvorum.ErrWrongVersion), string(must(client.Get(ctx, "color")).Value))
	// Output: true red
}

func ExampleEntries_WatchPrefix() {
	ctx, client := context.Background(), connect()
	defer client.Close()

	workers := client.Namespace("workers")
	entry := must(workers.Register(ctx, "eu/1", []byte("up"), kvorum.SessionConfig{}))
	for event, err := range workers.WatchPrefix(ctx, "eu/") {
		check(err)
		if event.Type == kvorum.EventPut {
			fmt.Println(event.Key, "has joined")
			check(entry.Close(ctx))
		} else if event.Type == kvorum.EventDelete {
			fmt.Println(event.Key, "has left")
			break
		}
	}
	// Output:
	// eu/1 has joined
	// eu/1 has left
}

func ExampleEntries_Lock() {
	ctx, client := context.Background(), connect()
	defer client.Close()

	lock := must(client.Lock(ctx, "nightly-job", nil, kvorum.SessionConfig{}))
	must(client.Put(lock.Context(), "result", []byte("1"), kvorum.If(lock.Guard())))
	check(lock.Unlock(ctx))
	_, err := client.Put(ctx, "result", []byte("2"), kvorum.If(lock.Guard()))
	fmt.Println(errors.Is(err, kvorum.ErrLockNotHeld))
	// Output: true
}

func ExampleNode_Serve() {
	client := connect()
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	must(v1.NewTopicServiceClient(client).CreateTopics(ctx, &v1.CreateTopicsRequest{
		Topics: []*v1.NewTopic{{Name: "carts", PartitionCount: 1, Exclusive: true}}}))

	node := must(client.NewNode(kvorum.NodeConfig{Address: "localhost:8001", Topics: []string{"carts"}}))
	check(node.Serve(ctx, func(ctx context.Context, shard *kvorum.Shard) error {
		fmt.Println("load shard", shard.Partition)
		if err := shard.Claim(); err != nil {
			return err
		}
		defer fmt.Println("close it")
		must(client.Put(ctx, "carts/owner", []byte("me"), kvorum.If(shard.Guard())))
		stop() // a service would do this at SIGTERM
		return shard.Serve(nil)
	}))
	// Output:
	// load shard 0
	// close it
}
