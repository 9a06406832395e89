package kvorum

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// gatedTable runs handlers that load until the test sends them a result.
type gatedTable struct {
	*shardTable
	loads [2]chan error // by partition
}

func newGatedTable(t *testing.T) gatedTable {
	config := NodeConfig{Lease: time.Hour, PrepareTimeout: time.Minute}
	table := gatedTable{newShardTable(config, slog.New(slog.DiscardHandler)), [2]chan error{make(chan error), make(chan error)}}
	table.parent, table.handler = context.Background(), func(ctx context.Context, s *Shard) (err error) {
		select {
		case err = <-table.loads[s.Partition]:
		case <-ctx.Done():
		}
		if err != nil {
			return err
		}
		return s.Serve(nil)
	}
	t.Cleanup(table.close)
	return table
}

func partitions(indexes ...int32) []*v1.PartitionSet {
	return []*v1.PartitionSet{{Topic: "t", PartitionCount: 2, PartitionIndexes: indexes}}
}

func (g gatedTable) renew(response *v1.ClaimPartitionsResponse) {
	r := g.report()
	r.response = response
	g.apply(r)
}

func (g gatedTable) shard(partition int32) *Shard {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.running[partitionKey{"t", partition}]
}

// finishLoad waits until the handler has called Claim, or has returned.
func (g gatedTable) finishLoad(partition int32, result error) {
	select {
	case <-g.changed:
	default:
	}
	g.loads[partition] <- result
	<-g.changed
}

func (g gatedTable) advance(duration time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now
	g.now = func() time.Time { return now().Add(duration) }
}

func TestAStandbyStaysPreparedUntilItLeavesBothLists(t *testing.T) {
	table := newGatedTable(t)
	table.renew(&v1.ClaimPartitionsResponse{Standby: partitions(0)})
	table.finishLoad(0, nil)
	shard := table.shard(0)
	expect := func(ready, standbys int) {
		t.Helper()
		p := table.report().request.Progress
		if !p.AcceptsStandbys || len(p.Ready) != ready || len(p.PreparedStandbys) != standbys || table.shard(0) != shard {
			t.Fatal(p)
		}
	}
	expect(0, 1)
	table.renew(&v1.ClaimPartitionsResponse{Incoming: partitions(0)})
	if len(table.changed) == 0 {
		t.Fatal("it is not reported as ready at once")
	}
	expect(1, 0)
	table.renew(&v1.ClaimPartitionsResponse{Standby: partitions(0)})
	expect(0, 1)
	table.renew(&v1.ClaimPartitionsResponse{})
	if cause := context.Cause(shard.ctx); cause != ErrShardLost {
		t.Fatal(cause)
	}
}

func TestAGrantGoesToTheHandlerOfTheStandby(t *testing.T) {
	table := newGatedTable(t)
	table.renew(&v1.ClaimPartitionsResponse{Standby: partitions(0)})
	table.finishLoad(0, nil)
	shard := table.shard(0)
	table.renew(&v1.ClaimPartitionsResponse{Granted: []*v1.PartitionClaim{{Topic: "t", Token: 7, PartitionCount: 2}}})
	request := table.report().request
	if !shard.Owned() || !slices.Equal(request.HeldTokens, []int64{7}) || len(request.Progress.PreparedStandbys) != 0 {
		t.Fatal(request)
	}
}

func TestStandbysStartAfterIncomingPartitionsAndCanBeDeclined(t *testing.T) {
	table, response := newGatedTable(t), &v1.ClaimPartitionsResponse{Incoming: partitions(0), Standby: partitions(1)}
	table.renew(response)
	if table.shard(1) != nil {
		t.Fatal("the standby has started first")
	}
	table.finishLoad(0, nil)
	table.renew(response)
	if table.shard(1) == nil {
		t.Fatal("the standby has not started")
	}
	table.finishLoad(1, errors.New("cannot load"))
	if p := table.report().request.Progress; len(p.Declined) != 1 || !slices.Equal(p.Declined[0].PartitionIndexes, []int32{1}) {
		t.Fatal(p)
	}
}

func TestTheTimeoutOfAStandbyStartsWhenItBecomesIncoming(t *testing.T) {
	table := newGatedTable(t)
	isDeclined := func() bool { return len(table.report().request.Progress.Declined) > 0 }
	table.renew(&v1.ClaimPartitionsResponse{Standby: partitions(0)})
	table.advance(2 * time.Minute)
	table.renew(&v1.ClaimPartitionsResponse{Incoming: partitions(0)})
	if isDeclined() || table.shard(0).ctx.Err() != nil {
		t.Fatal("its time as a standby has counted")
	}
	if table.advance(2 * time.Minute); !isDeclined() {
		t.Fatal("it has no timeout")
	}
}

func TestRenewalsCarryTheTotalLoadOfEachClaim(t *testing.T) {
	table := newGatedTable(t)
	table.renew(&v1.ClaimPartitionsResponse{Incoming: partitions(0, 1)})
	shard := table.shard(0)
	shard.AddLoad(1000) // before the grant
	table.renew(&v1.ClaimPartitionsResponse{Granted: []*v1.PartitionClaim{
		{Topic: "t", Token: 7, PartitionCount: 2}, {Topic: "t", PartitionIndex: 1, Token: 8, PartitionCount: 2}}})
	var adders sync.WaitGroup
	for range 100 {
		adders.Go(func() {
			for _, amount := range []float64{0.5, -1, math.NaN(), math.Inf(1)} {
				shard.AddLoad(amount)
			}
		})
	}
	adders.Wait()
	table.advance(time.Minute)
	for range 2 {
		load := table.report().request.Load
		if !slices.Equal(load.Tokens, []int64{7}) || !slices.Equal(load.Totals, []float64{50}) || load.ClockMs < 60000 {
			t.Fatal(load)
		}
	}
	table.renew(&v1.ClaimPartitionsResponse{RevokedTokens: []int64{7}})
	if load := table.report().request.Load; len(load.Tokens) != 0 {
		t.Fatal(load)
	}
}
