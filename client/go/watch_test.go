package kvorum

import (
	"fmt"
	"testing"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

func puts(keys ...string) (records []*v1.MetadataRecord) {
	for _, key := range keys {
		records = append(records,
			&v1.MetadataRecord{Record: &v1.MetadataRecord_Entry{Entry: &v1.EntryRecord{Key: key, Version: 1}}})
	}
	return records
}

func TestALaterSnapshotYieldsOnlyTheDifference(t *testing.T) {
	var watched watchedEntries
	watched.apply(&update{isSnapshot: true, records: puts("a", "b")})
	got := watched.apply(&update{isSnapshot: true, records: puts("b", "c")})
	if fmt.Sprint(got) != "[{delete {a [] 0 0}} {put {c [] 1 0}}]" {
		t.Fatal(got)
	}
}

func TestCommitsAreDeliveredWholeOnceAndWithoutGaps(t *testing.T) {
	a := assembler{position: &v1.Position{Offset: 5}, isLive: true}
	add := func(from int64, part uint32) (*update, error) {
		return a.addPart(&v1.Commit{From: from, To: &v1.Position{Offset: from + 2}, Part: part, PartCount: 2, Records: puts("k")})
	}
	if whole, err := add(5, 0); whole != nil || err != nil {
		t.Fatal("the first part:", whole, err)
	}
	if whole, err := add(5, 1); err != nil || len(whole.records) != 2 {
		t.Fatal("the last part:", whole, err)
	}
	if _, err := add(5, 0); err == nil || a.position.GetOffset() != 7 {
		t.Fatal("a duplicate:", a.position)
	}
	if _, err := add(8, 0); err == nil || a.position != nil {
		t.Fatal("a gap:", a.position)
	}
}
