// Runs operations of the Go library for ../contract/failures_test.py, which describes the protocol.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"slices"
	"strings"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const long = 120 * time.Second

var errAbsent = errors.New("the library lacks this operation")

// runOnce returns nil if the operation should be repeated.
func runOnce(ctx context.Context, client *kvorum.Client, operation string, duration time.Duration) (err error) {
	switch operation {
	case "read", "pair":
		_, err = v1.NewEntryServiceClient(client).Get(ctx, &v1.GetEntryRequest{})
	case "write":
		_, err = v1.NewEntryServiceClient(client).Put(ctx, &v1.PutEntryRequest{})
	case "voter":
		_, err = v1.NewQuorumServiceClient(client).AddVoter(ctx, &v1.AddVoterRequest{})
	case "lock":
		_, err = client.Lock(ctx, "key", nil, kvorum.SessionConfig{TTL: long})
	case "session":
		var session *kvorum.Session
		if session, err = client.NewSession(ctx, kvorum.SessionConfig{TTL: duration}); err == nil {
			<-session.Context().Done()
			err = context.Cause(session.Context())
		}
	case "watch":
		for _, ended := range client.Watch(ctx, "key") {
			err = ended
		}
	case "node", "lease":
		var node *kvorum.Node
		config := kvorum.NodeConfig{Address: "localhost:1", Topics: []string{"shards"}, Lease: duration}
		if node, err = client.NewNode(config); err == nil {
			err = node.Serve(ctx, nil)
		}
	default:
		err = errAbsent
	}
	return err
}

func putFromEightGoroutines(ctx context.Context, client *kvorum.Client) (err error) {
	results := make(chan error)
	for range 8 {
		go func() {
			for range 10 {
				_, err := client.Put(ctx, "key", nil)
				results <- err
			}
		}()
	}
	for range 80 {
		err = errors.Join(err, <-results)
	}
	return err
}

func addLoad(ctx context.Context, client *kvorum.Client, amount float64) error {
	node, err := client.NewNode(kvorum.NodeConfig{Address: "localhost:1", Topics: []string{"shards"}})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	return node.Serve(ctx, func(_ context.Context, shard *kvorum.Shard) error {
		defer stop()
		err := shard.Claim()
		shard.AddLoad(amount)
		return err
	})
}

func runCondition(ctx context.Context, client *kvorum.Client, condition string) (err error) {
	switch condition {
	case "full_link":
		for range 4 {
			go func() {
				for range client.Watch(ctx, "key") {
				}
			}()
		}
		fallthrough
	case "slow_link":
		_, err = client.Put(ctx, "key", nil)
	case "held_link":
		err = putFromEightGoroutines(ctx, client)
	case "many_keys":
		_, err = client.GetMany(ctx, slices.Repeat([]string{"key"}, 1001)...)
	case "zero_limit":
		_, err = client.Scan(ctx, kvorum.Range{}, kvorum.ScanOptions{Limit: 0})
	case "delete_ttl":
		_, err = client.Delete(ctx, "key", kvorum.WithTTL(long))
	case "minus_load":
		err = addLoad(ctx, client, -1)
	case "nan_load":
		err = addLoad(ctx, client, math.NaN())
	default:
		err = errAbsent
	}
	return err
}

func report(operation, endpoints string, duration time.Duration) {
	client, err := kvorum.New(kvorum.Config{Endpoints: endpoints, Timeout: duration})
	if err != nil {
		log.Fatal(err)
	}
	isCondition := strings.Contains(operation, "_")
	if isCondition {
		err = runCondition(context.Background(), client, operation)
	}
	for err == nil && !isCondition {
		err = runOnce(context.Background(), client, operation, duration)
	}
	client.Close()
	outcome := "fail"
	if err == nil {
		outcome = "ok"
	} else if errors.Is(err, errAbsent) {
		outcome = "absent"
	} else if (operation == "write" || operation == "voter") && errors.Is(err, kvorum.ErrOutcomeUnknown) {
		outcome = "unknown"
	}
	fmt.Println(endpoints, outcome, err)
}

func main() {
	for {
		var operation, endpoints string
		var seconds int
		if _, err := fmt.Scanln(&operation, &endpoints, &seconds); err != nil {
			return
		}
		go report(operation, endpoints, time.Duration(seconds)*time.Second)
	}
}
