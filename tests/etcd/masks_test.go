package etcd_test

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// This file has everything that the differential test does not compare.

var sizeAndLimit = regexp.MustCompile(`larger than max \(\d+ vs\. \d+\)`)

var (
	withoutLogin = regexp.MustCompile(`user name is empty|invalid auth token`)
	malformed    = regexp.MustCompile(`is provided|duplicate key|too many operations|too large lease TTL|RangeStream does not support`)
)

// isSameAnswer compares masked answers. Kvorum checks a login before it reads the request, and etcd afterwards.
func isSameAnswer(reference, subject answer) bool {
	return reference.err == subject.err && proto.Equal(reference.message, subject.message) ||
		malformed.MatchString(reference.err) && withoutLogin.MatchString(subject.err)
}

// hasOlderErrorOrder reports a put that has two faults, of which etcd 3.6 names the other one.
func hasOlderErrorOrder(answers [2][]answer) bool {
	return len(answers[0]) == 1 && len(answers[1]) == 1 &&
		strings.Contains(answers[0][0].err, "key not found") && strings.Contains(answers[1][0].err, "requested lease not found")
}

// hasNoKeys reports a transaction that names no key. etcd answers it without a login, which shows the revision.
func hasNoKeys(request proto.Message) bool {
	txn, isTxn := request.(*pb.TxnRequest)
	return isTxn && !hasRange(txn, func(_, _ []byte) bool { return true })
}

// hasEmptyRange reports a range that ends before its start. Whether etcd permits it depends on the shape of its interval tree.
func hasEmptyRange(request proto.Message) bool {
	return hasRange(request, func(key, end []byte) bool {
		return len(end) > 0 && !bytes.Equal(end, fromKey) && bytes.Compare(end, key) <= 0
	})
}

// hasRange reports whether a request names keys that match.
func hasRange(request proto.Message, matches func(key, end []byte) bool) bool {
	if !request.ProtoReflect().IsValid() {
		return false
	}
	switch r := request.(type) {
	case *pb.WatchRequest:
		return hasRange(r.GetCreateRequest(), matches)
	case *pb.RequestOp:
		return hasRange(r.GetRequestRange(), matches) || hasRange(r.GetRequestPut(), matches) ||
			hasRange(r.GetRequestDeleteRange(), matches) || hasRange(r.GetRequestTxn(), matches)
	case *pb.TxnRequest:
		return slices.ContainsFunc(r.Compare, func(c *pb.Compare) bool { return hasRange(c, matches) }) ||
			slices.ContainsFunc(slices.Concat(r.Success, r.Failure), func(o *pb.RequestOp) bool { return hasRange(o, matches) })
	case *pb.PutRequest:
		return matches(r.Key, nil)
	case interface {
		GetKey() []byte
		GetRangeEnd() []byte
	}:
		return matches(r.GetKey(), r.GetRangeEnd())
	}
	return false
}

// withoutOlderFields removes the fields of a JSON error that Kvorum keeps from etcd 3.5.
func withoutOlderFields(object map[string]any) map[string]any {
	if inStream, isStream := object["error"].(map[string]any); isStream {
		delete(inStream, "grpc_code")
		delete(inStream, "http_code")
	} else if object["error"] == object["message"] {
		delete(object, "error")
	}
	return object
}

// maskLeases removes the leases from a list of keys, because etcd 3.7 omits them by mistake. TestKeysOnlyKeepsTheLease covers them.
func maskLeases(request *pb.RangeRequest, response *pb.RangeResponse) {
	for _, kv := range response.GetKvs() {
		if request.GetKeysOnly() && request.GetSortTarget() != pb.RangeRequest_VALUE {
			kv.Lease = 0
		}
	}
}

// mask removes the parts of an answer in which two correct servers can differ.
func mask(request proto.Message, a answer) answer {
	if a.message == nil {
		// The text for a message above the transport's limit comes from the gRPC library.
		if strings.HasPrefix(a.err, "ResourceExhausted") && !strings.Contains(a.err, "etcdserver") {
			a.err = "ResourceExhausted"
		}
		// Over JSON, etcd measures the decoded message, and Kvorum stops reading an oversized text.
		a.err = sizeAndLimit.ReplaceAllString(a.err, "larger than max")
		return a
	}
	visit(a.message.ProtoReflect(), func(message protoreflect.Message) {
		if h, isHeader := message.Interface().(*pb.ResponseHeader); isHeader {
			h.ClusterId, h.MemberId, h.RaftTerm = min(h.ClusterId, 1), min(h.MemberId, 1), min(h.RaftTerm, 1)
		}
	})
	switch response := a.message.(type) {
	case *pb.RangeResponse:
		maskTies(request.(*pb.RangeRequest), response)
		maskLeases(request.(*pb.RangeRequest), response)
	case *pb.RangeStreamResponse:
		maskLeases(request.(*pb.RangeRequest), response.RangeResponse)
	case *pb.AuthenticateResponse:
		response.Token = ""
	case *pb.AuthStatusResponse:
		response.Header.Revision = 0 // a caller without a login learns no revision
	case *pb.WatchResponse:
		if withoutLogin.MatchString(response.CancelReason) {
			response.Header.Revision = 0
		}
	case *pb.TxnResponse:
		maskRangesInTxn(request.(*pb.TxnRequest), response)
	case *pb.LeaseGrantResponse:
		if request.(*pb.LeaseGrantRequest).ID == 0 {
			response.ID = min(response.ID, 1)
		}
	case *pb.LeaseTimeToLiveResponse:
		if response.TTL > response.GrantedTTL/2 {
			response.TTL = response.GrantedTTL
		}
		slices.SortFunc(response.Keys, bytes.Compare)
	case *pb.LeaseLeasesResponse:
		slices.SortFunc(response.Leases, func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
	}
	return a
}

// maskTies keeps only the sorted field of a long list, because etcd's sort is stable only up to 12 keys.
func maskTies(request *pb.RangeRequest, response *pb.RangeResponse) {
	if response.GetCount() <= 12 {
		return
	}
	for i, kv := range response.Kvs {
		switch request.GetSortTarget() {
		case pb.RangeRequest_VERSION:
			response.Kvs[i] = &mvccpb.KeyValue{Version: kv.Version}
		case pb.RangeRequest_CREATE:
			response.Kvs[i] = &mvccpb.KeyValue{CreateRevision: kv.CreateRevision}
		case pb.RangeRequest_MOD:
			response.Kvs[i] = &mvccpb.KeyValue{ModRevision: kv.ModRevision}
		case pb.RangeRequest_VALUE:
			response.Kvs[i] = &mvccpb.KeyValue{Value: kv.Value}
		}
	}
}

func maskRangesInTxn(request *pb.TxnRequest, response *pb.TxnResponse) {
	ops := request.GetFailure()
	if response.GetSucceeded() {
		ops = request.GetSuccess()
	}
	for i := range min(len(ops), len(response.GetResponses())) {
		maskTies(ops[i].GetRequestRange(), response.Responses[i].GetResponseRange())
		maskLeases(ops[i].GetRequestRange(), response.Responses[i].GetResponseRange())
		maskRangesInTxn(ops[i].GetRequestTxn(), response.Responses[i].GetResponseTxn())
	}
}

// mergeChunks joins the messages of a RangeStream, whose sizes are up to the server.
func mergeChunks(chunks []answer) []answer {
	merged := &pb.RangeStreamResponse{}
	for i, chunk := range chunks {
		if chunk.message == nil {
			return chunks
		}
		if i > 0 && merged.RangeResponse.GetHeader() != nil {
			return []answer{{err: "a chunk follows the one with the header"}}
		}
		proto.Merge(merged, chunk.message)
	}
	return []answer{{message: merged}}
}

// maskCompactedEvents removes what etcd's compaction drops from the compacted revision itself:
// the previous values, and the deletion of a key that the same revision puts again.
func maskCompactedEvents(events []*mvccpb.Event, compacted int64) (kept []*mvccpb.Event) {
	for i, event := range events {
		if event.Kv.GetModRevision() == compacted {
			event.PrevKv = nil
			if slices.ContainsFunc(events[i+1:], func(later *mvccpb.Event) bool {
				return later.Kv.GetModRevision() == compacted && bytes.Equal(later.Kv.GetKey(), event.Kv.Key)
			}) {
				continue
			}
		}
		kept = append(kept, event)
	}
	return kept
}
