package kvorum_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

func TestABadCapacityOrWitnessIsRefused(t *testing.T) {
	client := must(kvorum.New(kvorum.Config{Endpoints: "localhost:1"}))
	defer client.Close()
	for _, config := range []kvorum.NodeConfig{{Capacity: -1}, {Capacity: 0.0009}, {Capacity: 1e6 + 1},
		{Capacity: math.NaN()}, {Witness: strings.Repeat("w", 108)}, {Witness: "a\x00b"}} {
		config.Address, config.Topics = "localhost:1", []string{"a"}
		if _, err := client.NewNode(config); status.Code(err) != codes.InvalidArgument {
			t.Error(config, err)
		}
	}
}

// The test is the witness here. tests/partitions/node_witness_test.py runs the real one.
func TestClusterWitnessIsConnectedUntilTheLastHandlerHasReturned(t *testing.T) {
	client, folder := connect(), must(os.MkdirTemp("", "kvorum")) // the test's name is too long for a socket's path
	defer client.Close()
	defer os.RemoveAll(folder)
	createTopic(t, client, "witnessed", 1)
	path, shards, mayReturn, served := filepath.Join(folder, "witness"), make(chan context.Context, 1), make(chan bool), make(chan error)
	node := must(client.NewNode(kvorum.NodeConfig{Name: "witnessed", Address: "localhost:1", Topics: []string{"witnessed"},
		Lease: 30 * time.Second, Witness: path}))
	go func() {
		served <- node.Serve(t.Context(), func(ctx context.Context, shard *kvorum.Shard) error {
			check(shard.Claim())
			shards <- ctx
			<-mayReturn
			return nil
		})
	}()
	var shard context.Context
	select {
	case shard = <-shards: // without a witness
	case err := <-served:
		t.Fatal(err)
	}
	var expected string
	list := must(v1.NewBrokerServiceClient(client).ListBrokers(t.Context(), &v1.ListBrokersRequest{}))
	for _, broker := range list.Brokers {
		if broker.Name == "witnessed" {
			expected = fmt.Sprintln(0, kvorum.PartitionFor(list.Header.ClusterId, math.MaxInt32), 1) +
				fmt.Sprintln(broker.BrokerId, broker.BrokerEpoch, 30000)
		}
	}
	listener := must(net.Listen("unix", path))
	defer listener.Close()
	check(listener.(*net.UnixListener).SetDeadline(time.Now().Add(time.Minute)))
	accept := func() net.Conn {
		conn := must(listener.Accept())
		check(conn.SetDeadline(time.Now().Add(time.Minute)))
		reader := bufio.NewReader(conn)
		if line := must(reader.ReadString('\n')) + must(reader.ReadString('\n')); line != expected {
			t.Fatalf("got %q instead of %q", line, expected)
		}
		return conn
	}
	accept().Close()
	conn := accept()
	defer conn.Close()

	client.Close() // the node fails while its handler still runs
	<-shard.Done()
	runtime.GC()
	check(conn.SetDeadline(time.Now().Add(200 * time.Millisecond)))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("while the handler runs:", err)
	}
	close(mayReturn)
	<-served
	check(conn.SetDeadline(time.Now().Add(time.Minute)))
	if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
		t.Fatal("after the handler:", err)
	}
}

func createTopic(t *testing.T, client *kvorum.Client, name string, partitionCount int32) {
	must(v1.NewTopicServiceClient(client).CreateTopics(t.Context(), &v1.CreateTopicsRequest{
		Topics: []*v1.NewTopic{{Name: name, PartitionCount: partitionCount, Exclusive: true}}}))
}
