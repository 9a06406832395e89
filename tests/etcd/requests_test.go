package etcd_test

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// generator draws requests. Few keys, values and leases make them collide often.
type generator struct {
	*rand.Rand
	revision, compacted int64
	faults              int // the chance in a thousand that a field is invalid
}

var (
	fromKey  = []byte{0}
	leaseIDs = []int64{1, 2, 0xabc, -7, math.MaxInt64, math.MinInt64}
)

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) percent(chance int) bool { return g.IntN(100) < chance }

func (g *generator) fault() bool { return g.IntN(1000) < g.faults }

// sometimes returns the value or its type's zero.
func sometimes[T any](g *generator, chance int, value T) (result T) {
	if g.percent(chance) {
		return value
	}
	return result
}

// enum returns one of the first count values, or an undefined one.
func (g *generator) enum(count int32) int32 {
	if g.fault() {
		return pick(g, -1, count)
	}
	return g.Int32N(count)
}

func (g *generator) word() []byte {
	word := make([]byte, pick(g, 1, 2, 2))
	for i := range word {
		word[i] = pick[byte](g, 0, 'a', 'b', 0xff)
	}
	return word
}

func (g *generator) key() []byte {
	if g.fault() {
		return nil
	}
	return g.word()
}

func (g *generator) value() []byte {
	if g.IntN(300) == 0 {
		return bytes.Repeat(g.word(), 20_000)
	}
	return sometimes(g, 90, g.word())
}

// end returns the end of a range, which can be before its key. With the remaining chance it selects one key.
func (g *generator) end(chance int) []byte {
	return sometimes(g, chance, pick(g, g.word(), g.word(), []byte{0xff}, fromKey))
}

func (g *generator) lease() int64 { return pick(g, leaseIDs...) }

func (g *generator) recentRevision() int64 {
	return max(g.revision-g.Int64N(pick[int64](g, 3, 30, 100)), 1)
}

// anyRevision favours the edges of the history.
func (g *generator) anyRevision() int64 {
	if g.percent(80) {
		return g.recentRevision()
	}
	return pick(g, -2, -1, 1, g.compacted-1, g.compacted, g.compacted+1, g.revision, g.revision+1, math.MaxInt64)
}

func (g *generator) rangeRequest() *pb.RangeRequest {
	r := &pb.RangeRequest{
		Key: g.key(), RangeEnd: g.end(75), Limit: sometimes(g, 40, pick[int64](g, -1, 1, 1, 2, 3, 5, 11, math.MaxInt64)),
		Revision: sometimes(g, 35, g.anyRevision()), Serializable: g.percent(20), KeysOnly: g.percent(20), CountOnly: g.percent(10),
	}
	if g.percent(40) {
		r.SortOrder, r.SortTarget = pb.RangeRequest_SortOrder(g.enum(3)), pb.RangeRequest_SortTarget(g.enum(5))
		if r.SortOrder == pb.RangeRequest_NONE && r.SortTarget != pb.RangeRequest_KEY {
			r.Limit = 0 // etcd would sort only the first keys; see TestALimitAppliesAfterTheSort
		}
	}
	if g.percent(25) {
		for _, bound := range []*int64{&r.MinModRevision, &r.MaxModRevision, &r.MinCreateRevision, &r.MaxCreateRevision} {
			*bound = sometimes(g, 35, g.anyRevision())
		}
	}
	return r
}

func (g *generator) putRequest() *pb.PutRequest {
	r := &pb.PutRequest{Key: g.key(), PrevKv: g.percent(40), IgnoreValue: g.percent(6), IgnoreLease: g.percent(6)}
	if !r.IgnoreValue || g.percent(10) {
		r.Value = g.value()
	}
	if !r.IgnoreLease || g.percent(20) {
		r.Lease = sometimes(g, 25, g.lease())
	}
	return r
}

func (g *generator) deleteRequest() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: g.key(), RangeEnd: g.end(25), PrevKv: g.percent(50)}
}

func (g *generator) compare() *pb.Compare {
	c := &pb.Compare{
		Key: g.key(), RangeEnd: g.end(25), Result: pb.Compare_CompareResult(g.enum(4)), Target: pb.Compare_CompareTarget(g.enum(5)),
	}
	operand := c.Target
	if g.percent(8) {
		operand = pb.Compare_CompareTarget(g.IntN(6))
	}
	switch operand {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: g.Int64N(5) - 1}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: sometimes(g, 70, g.anyRevision())}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: sometimes(g, 70, g.anyRevision())}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: g.value()}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: sometimes(g, 60, g.lease())}
	}
	return c
}

func rangeOp(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}

func putOp(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

func (g *generator) operations(depth int, readOnly bool) (ops []*pb.RequestOp) {
	for range pick(g, 0, 1, 1, 2, 3, 4) {
		op := &pb.RequestOp{}
		switch n := g.IntN(100); {
		case g.fault():
		case n < 12 && depth < 3:
			op.Request = &pb.RequestOp_RequestTxn{RequestTxn: g.nestedTxn(depth+1, readOnly)}
		case n < 45 || readOnly:
			op = rangeOp(g.rangeRequest())
		case n < 83:
			op = putOp(g.putRequest())
		default:
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: g.deleteRequest()}
		}
		ops = append(ops, op)
	}
	return ops
}

func (g *generator) nestedTxn(depth int, readOnly bool) *pb.TxnRequest {
	r := &pb.TxnRequest{Success: g.operations(depth, readOnly), Failure: g.operations(depth, readOnly)}
	for range pick(g, 0, 1, 1, 1, 2, 3) {
		r.Compare = append(r.Compare, g.compare())
	}
	if g.IntN(150) == 0 { // near the limit of 128 operations, which nested transactions share
		r.Compare = slices.Repeat([]*pb.Compare{g.compare()}, 123+g.IntN(7))
	}
	return r
}

func (g *generator) txnRequest() *pb.TxnRequest {
	for {
		r := g.nestedTxn(0, g.percent(12))
		_, first := findDifference(r.Success, 0, nil)
		if _, second := findDifference(r.Failure, 0, nil); !first && !second {
			return r
		}
	}
}

type placedOp struct {
	*pb.RequestOp
	depth int
}

func covers(d *pb.DeleteRangeRequest, p *pb.PutRequest) bool {
	if d == nil || p == nil {
		return false
	}
	if len(d.RangeEnd) == 0 {
		return bytes.Equal(d.Key, p.Key)
	}
	return bytes.Compare(d.Key, p.Key) <= 0 && (bytes.Equal(d.RangeEnd, fromKey) || bytes.Compare(p.Key, d.RangeEnd) < 0)
}

// findDifference reports whether the operations can hit a known difference from etcd, and returns them after the earlier ones.
// etcd overlooks some deletions of a key that was just put, and it crashes if a put keeps the value or lease of a key that was just deleted.
func findDifference(ops []*pb.RequestOp, depth int, earlier []placedOp) (all []placedOp, found bool) {
	all = slices.Clone(earlier)
	for _, op := range ops {
		put, deletion := op.GetRequestPut(), op.GetRequestDeleteRange()
		for _, before := range all {
			overlooked := bytes.Equal(deletion.GetRangeEnd(), fromKey) || depth > 0 && before.depth > 0
			found = found || covers(deletion, before.GetRequestPut()) && overlooked ||
				covers(before.GetRequestDeleteRange(), put) && (put.IgnoreValue || put.IgnoreLease)
		}
		if nested := op.GetRequestTxn(); nested != nil {
			success, first := findDifference(nested.Success, depth+1, all)
			failure, second := findDifference(nested.Failure, depth+1, all)
			all, found = append(success, failure[len(all):]...), found || first || second
		}
		all = append(all, placedOp{op, depth})
	}
	return all, found
}

// executed returns the operations that a transaction has run, in order and without nesting.
func executed(request *pb.TxnRequest, response *pb.TxnResponse) (ops []*pb.RequestOp) {
	branch := request.Failure
	if response.Succeeded {
		branch = request.Success
	}
	for i, op := range branch {
		if nested := op.GetRequestTxn(); nested != nil {
			ops = append(ops, executed(nested, response.Responses[i].GetResponseTxn())...)
		} else {
			ops = append(ops, op)
		}
	}
	return ops
}

// recreatesKey reports whether an operation puts a key into a range that an earlier one has deleted.
func recreatesKey(ops []*pb.RequestOp) bool {
	for i, op := range ops {
		if slices.ContainsFunc(ops[:i], func(before *pb.RequestOp) bool { return covers(before.GetRequestDeleteRange(), op.GetRequestPut()) }) {
			return true
		}
	}
	return false
}

func (g *generator) watchRequest() *pb.WatchCreateRequest {
	r := &pb.WatchCreateRequest{
		Key: g.key(), RangeEnd: g.end(75), StartRevision: sometimes(g, 50, g.anyRevision()), ProgressNotify: g.percent(20),
		PrevKv: g.percent(50), WatchId: sometimes(g, 30, pick[int64](g, -5, 1, 2, 3, 7, math.MaxInt64)), Fragment: g.percent(20),
	}
	if r.StartRevision > g.revision {
		r.StartRevision = g.revision + 1 + g.Int64N(4)
	}
	for range pick(g, 0, 0, 0, 1, 1, 2) {
		r.Filters = append(r.Filters, pb.WatchCreateRequest_FilterType(g.enum(2)))
	}
	return r
}
