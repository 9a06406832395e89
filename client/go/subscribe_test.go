package kvorum_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	"kvorum.invalid/kvorum.git/client/go/kvorumtest"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

func TestClusterSubscriptionResumesFromAStoredPosition(t *testing.T) {
	client := kvorumtest.Start(t).Client
	config := kvorum.SubscribeConfig{Filter: &v1.SubscribeFilter{Kinds: []string{"entry"}}}
	metadata := &kvorum.Metadata{}
	for round, key := range []string{"first", "second", "third"} {
		must(client.Put(t.Context(), key, nil))
		for update, err := range client.Subscribe(t.Context(), config) {
			if check(err); update.IsSnapshot != (round == 0) {
				t.Fatal(round, update)
			}
			metadata, config.Since, config.FilterID = must(metadata.Apply(update)), update.Position, update.FilterID
			if len(metadata.Entries) > round {
				break
			}
		}
	}
}

func TestClusterSeesARejectionAndItsNodeStops(t *testing.T) {
	client, failure := kvorumtest.Start(t).Client, errors.New("the disk is full")
	node := must(client.NewReplicatedNode(kvorum.ReplicatedNodeConfig{ID: 1, Address: "127.0.0.1:1",
		OnMetadata: func(metadata *kvorum.Metadata) error {
			if len(metadata.Entries) > 0 {
				return failure
			}
			return nil
		}}))
	ended := make(chan error)
	go func() {
		ended <- node.Serve(t.Context(), func(context.Context, *kvorum.Leadership) error { return nil })
	}()
	eventually(t, func() bool {
		broker, isRegistered := node.Metadata().Brokers[1]
		return isRegistered && !broker.IsFenced
	})
	response := must(v1.NewEntryServiceClient(client).Put(t.Context(),
		&v1.PutEntryRequest{Key: "key", Options: &v1.WriteOptions{Wait: v1.Wait_WAIT_APPLIED_BY_ALL}}))
	if report := response.Header.Propagation.String(); !strings.Contains(report, failure.Error()) {
		t.Error(report)
	}
	if err := <-ended; !errors.Is(err, failure) {
		t.Error(err)
	}
}
