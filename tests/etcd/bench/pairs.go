package main

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// work is one call of a load, or a few that belong together.
type work func(c *caller)

// rate is a row that compares the calls per second.
type rate struct {
	name    string
	callers int
	hasJSON bool // adds the row NAME-json
	// prepare creates the row's state on one server.
	prepare func(c *caller) work
}

// stage is a list of rates that share their clusters.
type stage struct {
	set     *set
	tls     bool
	prepare func(c *caller) // can be nil
	rates   []rate
}

// set has the defaults and the results of some stages.
type set struct {
	name   string
	pairs  int
	slice  time.Duration
	ratios map[string]float64
}

// A row whose calls are much longer than a slice ends after this time, once it has minPairs.
const rowTimeLimit, minPairs = 2 * time.Second, 3

// slice has the result of one server's turn.
type slice struct {
	rate      float64
	latencies []time.Duration
	cpu       float64 // in microseconds, or NaN if the members were restarted
}

// runSlice makes each caller call at least once, and until the time is over.
func runSlice(t *trial, r rate, isJSON bool, call work, length time.Duration) slice {
	latencies, untimed := make([][]time.Duration, r.callers), make([]time.Duration, r.callers)
	process, before, start := t.Members[0].Process, t.serverCPU(), time.Now()
	var running sync.WaitGroup
	for i := range r.callers {
		running.Go(func() {
			c := &caller{trial: t, index: i, isJSON: isJSON}
			for now := time.Now(); now.Sub(start) < length || latencies[i] == nil; now = time.Now() {
				c.started = now
				call(c)
				latencies[i] = append(latencies[i], time.Since(c.started))
				untimed[i] += c.started.Sub(now)
			}
		})
	}
	running.Wait()
	elapsed, all := time.Since(start)-slices.Min(untimed), slices.Concat(latencies...)
	cpu := float64((t.serverCPU() - before).Microseconds())
	if t.Members[0].Process != process {
		cpu = math.NaN()
	}
	return slice{float64(len(all)) / elapsed.Seconds(), all, cpu}
}

// measure lets the servers take turns in random order, so that both see the same changes in the machine's speed.
func (s *set) measure(trials []*trial, calls []work, r rate, isJSON bool) [][]slice {
	length, results := cmp.Or(*duration, s.slice), make([][]slice, len(trials))
	start, isSlow := time.Now(), false
	for pair := range cmp.Or(*rounds, s.pairs) {
		if isSlow && *rounds == 0 && pair >= minPairs && time.Since(start) > rowTimeLimit {
			break
		}
		for _, i := range rand.Perm(len(trials)) {
			// A warm-up also keeps the other server's remaining work out of the slice. Long calls get none.
			if pair == 0 || len(results[i][pair-1].latencies) > 4*r.callers {
				warmUp := time.Now()
				first := runSlice(trials[i], r, isJSON, calls[i], length/6)
				if pair == 0 && time.Since(warmUp) > rowTimeLimit/4 {
					results[i], isSlow = append(results[i], first), true
					continue
				}
			}
			begin := time.Now()
			results[i] = append(results[i], runSlice(trials[i], r, isJSON, calls[i], length))
			isSlow = isSlow || time.Since(begin) > 2*length
		}
	}
	return results
}

func printRatesHead(servers []string) {
	fmt.Printf("\n%-32s", "")
	for _, server := range servers {
		fmt.Printf(" %9s %8s %8s", server+"/s", "p99 ms", "CPU us")
	}
	if len(servers) == 2 {
		fmt.Printf(" %6s %15s %5s", "ratio", "range", "pairs")
	}
	fmt.Println()
}

func (s *set) report(name string, results [][]slice) {
	fmt.Printf("%-32s", name)
	for _, all := range results {
		var rates []float64
		var latencies []time.Duration
		var cpu float64
		for _, one := range all {
			rates, latencies, cpu = append(rates, one.rate), append(latencies, one.latencies...), cpu+one.cpu
		}
		slices.Sort(latencies)
		fmt.Printf(" %9.1f %8.2f %8.0f", median(rates), milliseconds(latencies[len(latencies)*99/100]), cpu/float64(len(latencies)))
	}
	if len(results) == 2 {
		var ratios []float64
		for pair, ours := range results[0] {
			ratios = append(ratios, ours.rate/results[1][pair].rate)
		}
		s.ratios[name] = median(ratios)
		fmt.Printf(" %6.2f %15s %5d", s.ratios[name], fmt.Sprintf("%.2f-%.2f", slices.Min(ratios), slices.Max(ratios)), len(ratios))
	}
	fmt.Println()
}

// summarize prints the median ratio of the set's rows, and the worst ones.
func (s *set) summarize() {
	var names []string
	var ratios []float64
	for name, ratio := range s.ratios {
		names, ratios = append(names, name), append(ratios, ratio)
	}
	if len(names) == 0 {
		return
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(s.ratios[a], s.ratios[b]) })
	fmt.Printf("\n%s: the median ratio of %d rows is %.2f. The worst:\n", s.name, len(names), median(ratios))
	for i, name := range names {
		if i < 3 || s.ratios[name] < 1 {
			fmt.Printf("  %-30s %6.2f\n", name, s.ratios[name])
		}
	}
}

// rowNames returns the name over gRPC, and that over JSON if there is one.
func (r rate) rowNames() []string {
	if r.hasJSON {
		return []string{r.name, r.name + "-json"}
	}
	return []string{r.name}
}

// run measures the rows that are selected, if there are any.
func (s stage) run(servers []string, isSelected func(name string) bool) {
	rates := slices.DeleteFunc(slices.Clone(s.rates), func(r rate) bool { return !slices.ContainsFunc(r.rowNames(), isSelected) })
	if len(rates) == 0 {
		return
	}
	defer endTrials()
	var trials []*trial
	for _, server := range servers {
		t := startTrial(server, s.tls, *scale > 1)
		if trials = append(trials, t); s.prepare != nil {
			s.prepare(&caller{trial: t})
		}
	}
	for _, r := range rates {
		var calls []work
		for _, t := range trials {
			calls = append(calls, r.prepare(&caller{trial: t}))
		}
		for i, name := range r.rowNames() {
			if isSelected(name) {
				s.set.report(name, s.set.measure(trials, calls, r, i == 1))
			}
		}
	}
}
