package costly

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// Finding is a load with its cost.
type Finding struct {
	Load Load
	Cost Cost `json:",omitzero"`
}

func (f Finding) String() string {
	load, _ := json.Marshal(f.Load.Brief())
	return fmt.Sprintf("%s: %v\n%s", f.Load.Methods(), f.Cost, load)
}

//go:embed costliest.json
var costliest []byte

// Saved returns the costliest loads that an earlier search has found.
func Saved() (findings []Finding) {
	if err := json.Unmarshal(costliest, &findings); err != nil {
		panic(err)
	}
	return findings
}

// Search runs loads, and remembers their costs. Each state gets a new cluster.
type Search struct {
	Random   *rand.Rand
	Scale    float64       // multiplies the limits of all amounts
	QuietTTL time.Duration // of the quiet tenant's lease
	Flags    []string      // for the controllers
	Loops    int           // of each controller; only with one does a cost include the time of the etcd loop
	// Scope runs f, and then the cleanups that f has registered.
	Scope func(f func(cluster.TB))

	Findings []Finding
	Problems []error // of building states
}

// round builds one state, and runs each of the calls on it until one does harm. If random is nil, missing choices have their defaults.
func (s *Search) round(state Load, calls []Load, random *rand.Rand) (found []Finding) {
	s.Scope(func(t cluster.TB) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		a := &arena{Cluster: cluster.StartRelease(t, cluster.Options{Flags: s.Flags, Loops: s.Loops, TLS: calls[0].NeedsTLS()}), t: t, ctx: ctx}
		a.quiet, a.epoch = NewQuiet(ctx, t, a.Client(QuietLogin(a.Cluster)), s.QuietTTL), a.Leader().AwaitMetrics().Sum("kvorum_raft_epoch")
		choices := chooser{given: state, made: Load{}, random: random, scale: s.Scale}
		a.tenant = newTenant(ctx, a.Cluster, choices)
		if a.tenant.Problem != nil {
			t.Logf("the state is incomplete: %v", a.tenant.Problem)
			s.Problems = append(s.Problems, a.tenant.Problem)
		}
		for i, given := range calls {
			// An earlier load can leave the tenant unable to write, which is its own affair.
			if i > 0 && a.tenant.fill() != nil {
				return
			}
			a.settle()
			own := chooser{given: given, made: maps.Clone(choices.made), random: random, scale: s.Scale}
			all, linger := a.tenant.chooseCalls(own), time.Duration(0)
			if strings.Contains(own.made.Methods(), "Compact") && s.Scale >= 1 {
				linger = 6 * time.Second // the history is trimmed after 5 s
			}
			cost := a.measure(all, linger)
			t.Logf("%s: %v", own.made.Methods(), cost)
			if found = append(found, Finding{own.made, cost}); cost.Harm != "" {
				return
			}
		}
	})
	return found
}

// Explore runs `count` random loads on a random state. They depend only on the seed.
func (s *Search) Explore(count int) {
	random := rand.New(rand.NewPCG(s.Random.Uint64(), 0))
	s.Findings = append(s.Findings, s.round(nil, make([]Load, count), random)...)
}

// Improve mutates a load that is among the best in one kind of cost, and runs `count` variants.
func (s *Search) Improve(count int) {
	kind := s.Random.IntN(len(Cost{}.shares()) - 1)
	best := s.best(func(c Cost) float64 { return c.shares()[kind] })
	pick := func() Load { return best[min(int(s.Random.ExpFloat64()*4), len(best)-1)].Load }
	parent := pick()
	calls := []Load{parent.part(false)}
	for len(calls) < count {
		// Other loads' calls can be costlier on this state than on their own.
		calls = append(calls, []Load{parent, parent, pick()}[s.Random.IntN(3)].part(false).mutate(s.Random))
	}
	s.Findings = append(s.Findings, s.round(parent.part(true).mutate(s.Random), calls, s.Random)...)
}

// best returns the costliest finding of each method, in descending order. So one fault cannot hide all others.
func (s *Search) best(by func(Cost) float64) []Finding {
	sorted := slices.SortedStableFunc(slices.Values(s.Findings), func(a, b Finding) int { return cmp.Compare(by(b.Cost), by(a.Cost)) })
	seen := map[string]bool{}
	return slices.DeleteFunc(sorted, func(f Finding) bool {
		// Transactions have so many forms that each mixture of operations counts as a method.
		kind := f.Load["a.method"]
		for _, operation := range []string{"compare", "range", "put", "delete_range"} {
			kind += "," + f.Load["a.Txn.has_"+operation]
		}
		defer func() { seen[kind] = true }()
		return seen[kind]
	})
}

// Replay runs one load on a new cluster.
func (s *Search) Replay(load Load) Finding {
	return s.round(load.part(true), []Load{load.part(false)}, nil)[0]
}

// Costliest repeats the `count` costliest loads, each alone on a new cluster, and returns them in descending order.
// It keeps the lower of both times, because even CPU time has outliers on a virtual machine.
func (s *Search) Costliest(count int) (confirmed []Finding) {
	best := s.best(Cost.score)
	for _, first := range best[:min(count, len(best))] {
		cost := s.Replay(first.Load).Cost
		cost.EtcdLoopMillis = min(cost.EtcdLoopMillis, first.Cost.EtcdLoopMillis)
		cost.NodeLoopMillis = min(cost.NodeLoopMillis, first.Cost.NodeLoopMillis)
		confirmed = append(confirmed, Finding{first.Load.Brief(), cost})
	}
	slices.SortStableFunc(confirmed, func(a, b Finding) int { return cmp.Compare(b.Cost.score(), a.Cost.score()) })
	return confirmed
}
