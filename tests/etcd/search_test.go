package etcd_test

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
	"kvorum.invalid/kvorum.git/tests/etcd/costly"
)

var (
	searchTime  = flag.Duration("search", 0, "search for the costliest loads for this time; it needs a release build")
	searchScale = flag.Float64("search-scale", 1, "multiply the amounts in that search by this")
	saveFile    = flag.String("save", "", "write the ten costliest loads of the search to this file")
	replayFile  = flag.String("replay", "", "run the loads in this file, which has the form that -save writes")
)

func newSearch(t *testing.T) *costly.Search {
	return &costly.Search{
		Random: rand.New(rand.NewPCG(*seed, 0)), Scale: *searchScale, QuietTTL: 3 * time.Second, Loops: 1,
		Scope: func(f func(cluster.TB)) {
			if !t.Run("state", func(t *testing.T) { f(t) }) {
				t.FailNow()
			}
		},
	}
}

func requireNoHarm(t *testing.T, findings []costly.Finding) {
	t.Helper()
	for _, f := range findings {
		if f.Cost.Harm != "" || f.Cost.UnchargedMiB > costly.MaxUnchargedMiB {
			t.Errorf("a load has harmed the cluster, or taken memory without a charge: %v", f)
		}
	}
}

func requireNoStall(t *testing.T, findings []costly.Finding) {
	t.Helper()
	for _, f := range findings {
		if max(f.Cost.EtcdLoopMillis, f.Cost.NodeLoopMillis) >= costly.MaxStallMillis {
			t.Errorf("a load has held a loop: %v", f)
		}
	}
}

func TestRandomLoadsHarmNoNeighbour(t *testing.T) {
	t.Parallel()
	search := newSearch(t)
	search.Scale, search.QuietTTL, search.Flags, search.Loops = 0.01, time.Hour, patientFlags, cluster.Loops
	for range 2 {
		search.Explore(7)
	}
	requireNoHarm(t, search.Findings)
	requireEqual(t, "states that could not be built", len(search.Problems), 0)
	accepted := 0
	for _, f := range search.Findings {
		accepted += int(min(f.Cost.Accepted, 1))
	}
	requireEqual(t, "a third of the loads are legal", accepted*3 >= len(search.Findings), true)
}

func TestSearchForTheCostliestLoads(t *testing.T) {
	if *searchTime == 0 {
		t.Skip("it needs -search")
	}
	search := newSearch(t)
	for start := time.Now(); time.Since(start) < *searchTime; {
		if time.Since(start) < *searchTime/3 || search.Random.IntN(4) == 0 || len(search.Findings) == 0 {
			search.Explore(12)
		} else {
			search.Improve(6)
		}
	}
	costliest := search.Costliest(10)
	if *saveFile != "" {
		cluster.Must(t, os.WriteFile(*saveFile, append(ok(json.MarshalIndent(slices.Concat(costliest, costly.Unsearched()), "", "  "))(t), '\n'), 0o644))
	}
	t.Logf("the search has run %d loads with the seed %d", len(search.Findings), *seed)
	requireNoHarm(t, append(search.Findings, costliest...))
	requireNoStall(t, costliest)
}

func TestReplayOfLoads(t *testing.T) {
	if *replayFile == "" {
		t.Skip("it needs -replay")
	}
	findings, search := readFindings(t), newSearch(t)
	for i, f := range findings {
		findings[i] = search.Replay(f.Load)
	}
	requireNoHarm(t, findings)
	requireNoStall(t, findings)
}

func TestTopShowsTheShareOfEachLoad(t *testing.T) {
	if *replayFile == "" {
		t.Skip("it needs -replay")
	}
	search := newSearch(t)
	for _, f := range readFindings(t) {
		// A handshake precedes the choice of a tenant.
		if f.Load.NeedsTLS() {
			continue
		}
		if share := search.ShareOfWork(f.Load); share < 0.25 {
			t.Errorf("a load with half of the CPU time has %.0f%% of the work: %v", 100*share, f)
		}
	}
}

func readFindings(t *testing.T) (findings []costly.Finding) {
	cluster.Must(t, json.Unmarshal(ok(os.ReadFile(*replayFile))(t), &findings))
	return findings
}
