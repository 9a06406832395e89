// Runs operations of the Go library for ../contract/failures_test.py, which describes the protocol.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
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

func report(operation, endpoints string, duration time.Duration) {
	client, err := kvorum.New(kvorum.Config{Endpoints: endpoints, Timeout: duration})
	if err != nil {
		log.Fatal(err)
	}
	for err == nil {
		err = runOnce(context.Background(), client, operation, duration)
	}
	client.Close()
	outcome := "fail"
	if errors.Is(err, errAbsent) {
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
