package main

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	kvorum "kvorum.invalid/kvorum.git/client/go"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

const streamedKey = "data/streamed"

// fanOut starts subscribers that each have their own connection, and returns the function that writes to them.
type fanOut func(t *trial, count int, receive func(value []byte)) (put func(value []byte))

// fanOutStage has one row, whose call ends when every subscriber has received its write.
func fanOutStage(prefix string, count int, start fanOut) stage {
	prepare := func(c *caller) work {
		var wanted, missing atomic.Int64
		done := make(chan struct{}, 1)
		put := start(c.trial, count, func(value []byte) {
			if string(value) == strconv.FormatInt(wanted.Load(), 10) && missing.Add(-1) == 0 {
				done <- struct{}{}
			}
		})
		return func(*caller) {
			missing.Store(int64(count))
			put(strconv.AppendInt(nil, wanted.Add(1), 10))
			<-done
		}
	}
	return stage{set: own, rates: []rate{{fmt.Sprint(prefix, "-to-all-", count), 1, false, prepare}}}
}

func receiveEntries(records []*v1.MetadataRecord, receive func(value []byte)) {
	for _, record := range records {
		if entry := record.GetEntry(); entry != nil {
			receive(entry.Value)
		}
	}
}

func stubFanOut(t *trial, count int, receive func(value []byte)) func(value []byte) {
	t.inParallel(count, func(i int) {
		connection := t.dialOwnAPI(t.Members[i%len(t.Members)])
		if t.Etcd {
			t.watchEtcd(connection, "data/", func(response *pb.WatchResponse) {
				for _, event := range response.Events {
					receive(event.Kv.Value)
				}
			})
			return
		}
		t.subscribe(connection, &v1.SubscribeRequest{}, func(updates []*v1.MetadataUpdate) {
			for _, update := range updates {
				receiveEntries(update.GetCommit().GetRecords(), receive)
			}
		})
	})
	calls := newStubs(t)
	return func(value []byte) { calls.put(streamedKey, value) }
}

// newLibraryClient returns a client of Kvorum's Go library that knows all members.
func (t *trial) newLibraryClient() *kvorum.Client {
	var addresses []string
	for _, member := range t.Members {
		addresses = append(addresses, member.OwnAPIAddress())
	}
	client := must(kvorum.New(kvorum.Config{Endpoints: strings.Join(addresses, ","), Logger: slog.New(slog.DiscardHandler)}))(t)
	t.Cleanup(client.Close)
	return client
}

// libraryFanOut uses each server's own library with its defaults.
func libraryFanOut(t *trial, count int, receive func(value []byte)) func(value []byte) {
	if t.Etcd {
		t.inParallel(count, func(int) {
			responses := t.Client(clientv3.Config{}).Watch(t.ctx, streamedKey, clientv3.WithCreatedNotify())
			<-responses
			go func() {
				for response := range responses {
					for _, event := range response.Events {
						receive(event.Kv.Value)
					}
				}
			}()
		})
		return func(value []byte) { must(t.client.Put(t.ctx, streamedKey, string(value)))(t) }
	}
	t.inParallel(count, func(int) {
		client, hasSnapshot := t.newLibraryClient(), make(chan struct{}, 1)
		go func() {
			for update := range client.Subscribe(t.ctx, kvorum.SubscribeConfig{}) {
				if update.IsSnapshot {
					hasSnapshot <- struct{}{}
				}
				receiveEntries(update.Records, receive)
			}
		}()
		<-hasSnapshot
	})
	entries := t.newLibraryClient().Entries
	return func(value []byte) { must(entries.Put(t.ctx, streamedKey, value))(t) }
}
