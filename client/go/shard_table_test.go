package kvorum

import (
	"context"
	"log/slog"
	"testing"
	"time"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

var firstGrant = []*v1.PartitionClaim{{Topic: "t", Token: 7, PartitionCount: 1}}

func answer(table *shardTable, r *renewal, granted []*v1.PartitionClaim) {
	r.response = &v1.ClaimPartitionsResponse{Granted: granted}
	table.apply(r)
}

// ownShard returns an owned shard, and a renewal that was sent before its grant arrived.
func ownShard(t *testing.T) (*Shard, *renewal) {
	table, started := newShardTable(NodeConfig{Lease: time.Hour}, slog.Default()), make(chan *Shard, 2)
	table.parent, table.handler = context.Background(), func(_ context.Context, s *Shard) error {
		started <- s
		return s.Serve(nil)
	}
	t.Cleanup(table.close)
	first, second := table.report(), table.report()
	answer(table, first, firstGrant)
	return <-started, second
}

func TestAnOverlappingRenewalCoversOnlyTheGrantsThatItLists(t *testing.T) {
	for _, granted := range [][]*v1.PartitionClaim{firstGrant, nil} {
		shard, overlapping := ownShard(t)
		answer(shard.table, overlapping, granted)
		if shard.Owned() != (granted != nil) {
			t.Error("wrong ownership after", granted)
		}
	}
}

func TestALateAnswerDoesNotReviveAClaim(t *testing.T) {
	shard, late := ownShard(t)
	table := shard.table
	table.change(func() { table.renewed = table.renewed.Add(-55 * time.Minute) })
	if shard.Owned() {
		t.Fatal("owned after the lease")
	}
	answer(table, late, firstGrant)
	if shard.Owned() {
		t.Fatal("revived")
	}
	table.handlers.Wait()
	if held := table.report().request.HeldTokens; len(held) != 0 {
		t.Fatal("still held:", held)
	}
}

// startHandler returns a table that has been granted one shard, for which it runs handler.
func startHandler(t *testing.T, handler Handler) *shardTable {
	table := newShardTable(NodeConfig{Lease: time.Hour}, slog.New(slog.DiscardHandler))
	table.parent, table.handler = context.Background(), handler
	t.Cleanup(table.close)
	answer(table, table.report(), firstGrant)
	return table
}

func TestAPanicDeclinesTheShard(t *testing.T) {
	table := startHandler(t, func(context.Context, *Shard) error { panic("an unexpected record") })
	table.handlers.Wait()
	if declined := table.report().request.DeclinedTokens; len(declined) != 1 {
		t.Fatal("declined:", declined)
	}
}

func TestARevokedShardIsReleasedAtOnceUnlessItsHandlerHasClaimedIt(t *testing.T) {
	for _, claims := range []bool{false, true} {
		isLoading, mayReturn := make(chan error), make(chan struct{})
		table := startHandler(t, func(_ context.Context, s *Shard) (err error) {
			if claims {
				err = s.Claim()
			}
			isLoading <- err
			<-mayReturn
			return nil
		})
		<-isLoading
		r := table.report()
		r.response = &v1.ClaimPartitionsResponse{RevokedTokens: []int64{7}, ReleasingTokens: []int64{7}}
		table.apply(r)
		if held := table.report().request.HeldTokens; (len(held) == 1) != claims {
			t.Error("claims:", claims, "held:", held)
		}
		close(mayReturn)
	}
}
