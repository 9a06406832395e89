package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"
)

var wide = &set{name: "wide", pairs: 7, slice: 40 * time.Millisecond, ratios: map[string]float64{}}

// manyKeys is the size of a large range. Its values have 256 bytes.
const manyKeys = 40_000

func fillMany(c *caller) { c.fill(manyKeys, 256) }

// both returns a row with one caller, over gRPC and JSON.
func both(name string, prepare func(*caller) work) rate { return rate{name, 1, true, prepare} }

// sending is the preparation of a row that repeats the same requests.
func sending(requests ...proto.Message) func(*caller) work {
	return just(func(c *caller) { c.send(requests...) })
}

// rangeOf completes the request with the first `count` keys.
func rangeOf(count int, request *pb.RangeRequest) *pb.RangeRequest {
	request.Key, request.RangeEnd = []byte(keyOf(0)), []byte(keyOf(count))
	return request
}

func putOf(key string, size int) *pb.PutRequest {
	return &pb.PutRequest{Key: []byte(key), Value: []byte(valueOf(size))}
}

// txnOf returns a transaction with an operation for each of the keys from `first` on.
func txnOf(first, count int, operation func(key string) *pb.RequestOp) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for i := range count {
		txn.Success = append(txn.Success, operation(keyOf(first+i)))
	}
	return txn
}

func putOp(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: putOf(key, 256)}}
}

func getOp(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(key)}}}
}

// comparing adds a comparison for each of the first keys, which holds if the key's version is above `version`.
func comparing(count int, version int64, txn *pb.TxnRequest) *pb.TxnRequest {
	for i := range count {
		txn.Compare = append(txn.Compare, &pb.Compare{
			Key: []byte(keyOf(i)), Result: pb.Compare_GREATER, TargetUnion: &pb.Compare_Version{Version: version},
		})
	}
	return txn
}

// putMany writes the first keys with a lease, or without one for 0, and returns the revision.
func (c *caller) putMany(count int, lease int64) (revision int64) {
	for first := 0; first < count; first += 125 {
		txn := txnOf(first, min(125, count-first), putOp)
		for _, operation := range txn.Success {
			operation.GetRequestPut().Lease = lease
		}
		revision = ask[*pb.TxnResponse](&caller{trial: c.trial}, txn).Header.Revision
	}
	return revision
}

func (c *caller) revision() int64 {
	return ask[*pb.RangeResponse](c, &pb.RangeRequest{Key: []byte("none")}).Header.Revision
}

func readStage() stage {
	const descend = pb.RangeRequest_DESCEND
	rates := []rate{
		both("range-1", sending(&pb.RangeRequest{Key: []byte(keyOf(7))})),
		both("range-serializable", sending(&pb.RangeRequest{Key: []byte(keyOf(7)), Serializable: true})),
		both("page-500", sending(rangeOf(manyKeys, &pb.RangeRequest{Limit: 500}))),
		both("txn-get-2", sending(txnOf(0, 2, getOp))),
		both("txn-get-128", sending(txnOf(0, 128, getOp))),
		both("txn-failed-compare", sending(comparing(1, 1<<40, txnOf(0, 1, putOp)))),
	}
	for _, count := range []int{100, manyKeys} {
		// etcd needs a third of a second for a large range as JSON, so only one such row has it.
		add := func(name string, hasJSON bool, request *pb.RangeRequest) {
			rates = append(rates, rate{fmt.Sprint(name, "-", count), 1, hasJSON || count == 100, sending(rangeOf(count, request))})
		}
		add("range", true, &pb.RangeRequest{})
		add("keys-only", false, &pb.RangeRequest{KeysOnly: true})
		add("count", true, &pb.RangeRequest{CountOnly: true})
		add("filtered", true, &pb.RangeRequest{MinModRevision: 1 << 40})
		add("descending", false, &pb.RangeRequest{SortOrder: descend})
		add("last-key", true, &pb.RangeRequest{SortOrder: descend, Limit: 1})
		add("by-revision", false, &pb.RangeRequest{SortOrder: descend, SortTarget: pb.RangeRequest_MOD})
		add("by-value", false, &pb.RangeRequest{SortOrder: pb.RangeRequest_ASCEND, SortTarget: pb.RangeRequest_VALUE})
		rates = append(rates, rate{fmt.Sprint("range-stream-", count), 1, false, just(func(c *caller) {
			c.open(rangeOf(count, &pb.RangeRequest{})).drain()
		})})
	}
	return stage{set: wide, prepare: fillMany, rates: append(rates, pastRates()...)}
}

// pastRates each read the revision before their own changes. The last ones delete the keys.
func pastRates() (rates []rate) {
	add := func(name string, request *pb.RangeRequest, change func(c *caller)) {
		rates = append(rates, both(name, func(c *caller) work {
			past := proto.CloneOf(request)
			past.Revision = c.revision()
			change(c)
			c.AwaitHealthy()
			return func(c *caller) { c.send(past) }
		}))
	}
	for _, count := range []int{20, 20_000} {
		add(fmt.Sprint("past-get-", count), &pb.RangeRequest{Key: []byte(keyOf(0))}, func(c *caller) {
			c.inParallel(count, func(int) { c.send(putOf(keyOf(0), 256)) })
		})
		overwrite := func(c *caller) { c.putMany(count, 0) }
		add(fmt.Sprint("past-page-", count), rangeOf(manyKeys, &pb.RangeRequest{Limit: 500}), overwrite)
		add(fmt.Sprint("past-count-", count), rangeOf(manyKeys, &pb.RangeRequest{CountOnly: true}), overwrite)
	}
	for _, count := range []int{400, manyKeys} {
		add(fmt.Sprint("past-page-deleted-", count), rangeOf(manyKeys, &pb.RangeRequest{Limit: 500}), func(c *caller) {
			c.send(&pb.DeleteRangeRequest{Key: []byte(keyOf(0)), RangeEnd: []byte(keyOf(count))})
		})
	}
	return rates
}

func writeStage() stage {
	rates := []rate{
		both("put-256B", sending(putOf("small", 256))),
		both("put-previous", sending(&pb.PutRequest{Key: []byte("small"), Value: []byte(valueOf(256)), PrevKv: true})),
		both("txn-put-2", sending(txnOf(0, 2, putOp))),
		both("txn-put-128", sending(txnOf(0, 128, putOp))),
		both("txn-compare-1", sending(comparing(1, -1, txnOf(0, 1, putOp)))),
		both("txn-compare-128", sending(comparing(128, -1, txnOf(0, 128, putOp)))),
	}
	for _, count := range []int{1, 4000} {
		rates = append(rates,
			both(fmt.Sprint("delete-", count), just(func(c *caller) {
				c.putMany(count, 0)
				c.startClock()
				c.send(&pb.DeleteRangeRequest{Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), PrevKv: true})
			})),
			both(fmt.Sprint("compact-", count), just(func(c *caller) {
				revision := c.putMany(count, 0)
				c.startClock()
				c.send(&pb.CompactionRequest{Revision: revision, Physical: true})
			})))
	}
	for _, kib := range []int{64, 1024} {
		for _, callers := range []int{1, 16} {
			name := fmt.Sprintf("%dKiB-%d", kib, callers)
			rates = append(rates,
				rate{"range-" + name, callers, callers == 1, func(c *caller) work {
					c.send(putOf(name, kib<<10))
					return func(c *caller) { c.send(&pb.RangeRequest{Key: []byte(name)}) }
				}},
				rate{"put-" + name, callers, callers == 1, just(func(c *caller) { c.send(putOf(fmt.Sprint("large/", rand.IntN(16)), kib<<10)) })})
		}
	}
	return stage{set: wide, rates: rates}
}
