package kvorum_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

func ExampleEntries_Transaction() {
	ctx, client := context.Background(), connect()
	defer client.Close()

	must(client.Put(ctx, "drafts/1", []byte("text")))
	drafts := kvorum.Range{Prefix: "drafts/"}
	page := must(client.Scan(ctx, drafts, kvorum.ScanOptions{}))
	publish := client.Transaction().RequireUnchanged(page).DeleteRange(drafts).
		Put("published/1", page.Entries[0].Value, kvorum.WithTTL(time.Hour))
	fmt.Println(must(publish.Commit(ctx)).Results[0].DeletedCount)
	_, err := publish.Commit(ctx)
	fmt.Println(errors.Is(err, kvorum.ErrWrongVersion))
	// Output:
	// 1
	// true
}

func ExampleEntries_WatchBatches() {
	ctx, client := context.Background(), connect()
	defer client.Close()

	must(client.Put(ctx, "routes/a", nil))
	page := must(client.Scan(ctx, kvorum.Range{Prefix: "routes/"}, kvorum.ScanOptions{}))
	must(client.Transaction().Delete("routes/a").Put("routes/b", nil).Commit(ctx))
	for batch, err := range client.WatchBatches(ctx, "routes/", kvorum.Since(page.Position)) {
		check(err) // after ErrPositionLost, a cache would scan again
		for _, event := range batch.Events {
			fmt.Println(event.Type, event.Key)
		}
		break
	}
	// Output:
	// delete routes/a
	// put routes/b
}

func TestClusterRefusesBadStoreCalls(t *testing.T) {
	ctx, client := t.Context(), connect()
	defer client.Close()
	session := must(client.NewSession(ctx, kvorum.SessionConfig{}))
	failure := func(_ any, err error) error { return err }
	failures := []error{
		failure(client.Put(ctx, "bad", nil, kvorum.WithTTL(0))),
		failure(client.Put(ctx, "bad", nil, kvorum.WithTTL(time.Hour), kvorum.InSession(session))),
		failure(client.DeleteRange(ctx, kvorum.Range{})),
		failure(client.DeleteRange(ctx, kvorum.Range{Prefix: "bad"}, kvorum.IfVersion(1))),
		failure(client.Scan(ctx, kvorum.Range{}, kvorum.ScanOptions{Limit: -1})),
		failure(client.GetMany(ctx)),
		failure(client.Transaction().RequireUnchanged(kvorum.Page{}).Put("bad", nil).Commit(ctx)),
	}
	for _, err := range client.WatchBatches(ctx, "", kvorum.Since(kvorum.Position{})) {
		failures = append(failures, err)
	}
	for i, err := range failures {
		if status.Code(err) != codes.InvalidArgument {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if found := must(client.GetMany(ctx, "bad", "")); len(found.Entries) != 0 || len(found.Errors) != 1 {
		t.Errorf("%+v", found)
	}
	for _, err := range client.WatchBatches(ctx, "", kvorum.Since(kvorum.Position{Generation: 1, Epoch: 1, Offset: 1})) {
		if !errors.Is(err, kvorum.ErrPositionLost) {
			t.Fatal(err)
		}
	}
}
