// Example is a sharded gRPC service that counts the calls for each key, in memory until the shard moves.
//
//	kvorumctl topic create shards --exclusive --partitions 12 --config levelling.by.load=true --config standby=true
//	kvorumctl node witness /tmp/witness.sock &
//	go run ./example -address localhost:8001 -capacity 2 -witness /tmp/witness.sock &
//	go run ./example -add some-key
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

type counter struct{ UnimplementedCounterServer }

func (counter) Add(ctx context.Context, key *wrapperspb.StringValue) (*wrapperspb.Int64Value, error) {
	count, _ := kvorum.ShardFromContext(ctx).State().(*sync.Map).LoadOrStore(key.Value, &atomic.Int64{})
	return wrapperspb.Int64(count.(*atomic.Int64).Add(1)), nil
}

func keyOf(request any) (string, bool) {
	key, hasKey := request.(*wrapperspb.StringValue)
	return key.GetValue(), hasKey
}

func serve(client *kvorum.Client, config kvorum.NodeConfig) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node := must(client.NewNode(config))
	server := grpc.NewServer(grpc.UnaryInterceptor(node.UnaryInterceptor("shards", keyOf)))
	RegisterCounterServer(server, counter{})
	go server.Serve(must(net.Listen("tcp", config.Address)))
	defer server.GracefulStop()
	return node.Serve(ctx, func(_ context.Context, shard *kvorum.Shard) error {
		counts := &sync.Map{} // a real service loads the shard here, which a standby does in advance
		return shard.Serve(counts)
	})
}

func add(client *kvorum.Client, key string) int64 {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	router := must(client.NewRouter(ctx, "shards"))
	conn := must(router.NewConn(grpc.WithUnaryInterceptor(router.UnaryInterceptor(keyOf)),
		grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer conn.Close()
	return must(NewCounterClient(conn).Add(ctx, wrapperspb.String(key))).Value
}

func main() {
	config := kvorum.NodeConfig{Topics: []string{"shards"}}
	flag.StringVar(&config.Address, "address", "localhost:8001", "listen on this host:port")
	flag.Float64Var(&config.Capacity, "capacity", 0, "state this size, relative to the other nodes")
	flag.StringVar(&config.Witness, "witness", "", "connect to the witness at this socket")
	endpoints := flag.String("endpoints", "localhost:7400", "connect to these controllers")
	key := flag.String("add", "", "call the service with this key, instead of serving")
	flag.Parse()
	client := must(kvorum.New(kvorum.Config{Endpoints: *endpoints}))
	defer client.Close()
	if *key != "" {
		fmt.Println(add(client, *key))
	} else if err := serve(client, config); err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
