// Bench compares Kvorum with etcd, or with another build of Kvorum, through etcd's own client. The set "own" uses
// Kvorum's own API instead.
//
// Each server has three members, with fsync. The sets "headline", "wide" and "own" keep both clusters running, and report
// the medians of short slices in which they take turns. The set "scenarios" starts new clusters for each round, and
// reports the medians of the rounds, and the most failed writes of any round.
// The set "loops" compares one etcd loop of Kvorum with several. It runs only on request, and exits with 1 if it
// misses a target.
// Arguments are regular expressions that select sets or rows by their whole name.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
	"kvorum.invalid/kvorum.git/tests/etcd/costly"
)

var (
	rounds   = flag.Int("rounds", 0, "the number of pairs of slices, or of rounds (default: 11 for headline and own, 7 for wide, 9 for scenarios and 5 for loops)")
	duration = flag.Duration("duration", 0, "the length of a measurement (default: 240ms for headline and own, 40ms for wide and 3s for the others)")
	scale    = flag.Float64("scale", 1, "multiply the amounts of data and of idle watches by this")
	only     = flag.String("only", "", "run only kvorum, etcd or other")
	bin      = flag.String("bin", "build/release/bin", "the directory of kvorumd and kvorumctl")
	other    = flag.String("other", "", "compare with the kvorumd and kvorumctl in this directory instead of etcd")
	flags    = flag.String("kvorum-flags", "", "additional flags for kvorumd, separated by spaces")
	verbose  = flag.Bool("v", false, "print each round, and the directory of its cluster")
)

// metric is one number of a round.
type metric struct {
	name  string
	value float64
}

func scenarioDuration() time.Duration { return cmp.Or(*duration, 3*time.Second) }

// row is a scenario.
type row struct {
	name    string
	measure func(*trial) []metric
}

// tlsRows tells which scenarios need a cluster with TLS. allRows fills it.
var tlsRows = map[string]bool{}

// Rows with these prefixes need tenants, so they leave out etcd.
const costlyPrefix, footprintPrefix = "costly-", "footprint-"

func allStages() []stage {
	return append([]stage{
		headlineStage(false), headlineStage(true), readStage(), writeStage(), serviceStage(), userStage(), ownPortStage(), tlsStage(),
		mutualTLSStage(), fileStage(1), fileStage(100),
	}, ownStages()...)
}

func allRows() (rows []row) {
	rows = append(rows,
		row{"update", (*trial).updates},
		row{"list-paged", func(t *trial) []metric { return t.lists(500) }},
		row{"list-whole", func(t *trial) []metric { return t.lists(0) }},
		row{"idle-watches", (*trial).idleWatches},
		row{"failover", (*trial).failover},
		row{"memory", (*trial).memory},
		row{"many-keys", func(t *trial) []metric { return t.growth(false) }},
		row{"long-history", func(t *trial) []metric { return t.growth(true) }},
		row{"upkeep", (*trial).upkeep},
		row{"neighbour", (*trial).besideFlood},
		row{"deletion", (*trial).besideDeletion},
		row{"planes-1", func(t *trial) []metric { return t.planes(1) }},
		row{"planes-200", func(t *trial) []metric { return t.planes(200) }})
	for i, finding := range costly.Saved() {
		name := fmt.Sprint(costlyPrefix, i+1)
		rows, tlsRows[name] = append(rows, row{name, func(t *trial) []metric { return t.besideLoad(finding.Load) }}), finding.Load.NeedsTLS()
	}
	return append(rows, footprintRows()...)
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[len(values)/2] + values[(len(values)-1)/2]) / 2
}

func compare(r row, servers []string) {
	if strings.HasPrefix(r.name, costlyPrefix) || strings.HasPrefix(r.name, footprintPrefix) {
		servers = slices.DeleteFunc(slices.Clone(servers), func(server string) bool { return server == "etcd" })
	}
	var names []string
	values := map[[2]string][]float64{}
	for round := range cmp.Or(*rounds, 9) {
		for turn := range servers {
			server := servers[(round+turn)%len(servers)]
			metrics := r.measure(startTrial(server, tlsRows[r.name], r.name == "memory" || (*scale > 1 && r.name != "upkeep")))
			endTrials()
			if *verbose {
				fmt.Fprintln(os.Stderr, r.name, server, metrics)
			}
			for _, m := range metrics {
				if !slices.Contains(names, m.name) {
					names = append(names, m.name)
				}
				values[[2]string{server, m.name}] = append(values[[2]string{server, m.name}], m.value)
			}
		}
	}
	for _, name := range names {
		fmt.Printf("%-21s %-30s", r.name, name)
		var medians []float64
		for _, server := range servers {
			summarize := median
			if name == "failed writes" {
				summarize = slices.Max
			}
			medians = append(medians, summarize(values[[2]string{server, name}]))
			fmt.Printf(" %11.2f", medians[len(medians)-1])
		}
		if len(medians) == 2 && medians[1] > 0 {
			fmt.Printf(" %11.2f", medians[0]/medians[1])
		}
		fmt.Println()
	}
}

func usageError(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	os.Exit(2)
}

func main() {
	if login := os.Getenv(quietVariable); login != "" {
		runQuietClient(login)
		return
	}
	flag.StringVar(&cluster.EtcdPrograms, "etcd-bin", "", "the directory of etcd (default: etcd-tools in -bin)")
	flag.IntVar(&cluster.Loops, "loops", 0, "the number of etcd loops of each controller (default: the controller chooses)")
	flag.Parse()
	cluster.EtcdPrograms = cmp.Or(cluster.EtcdPrograms, *bin+"/etcd-tools")
	rival := "etcd"
	if *other != "" {
		rival = "other"
	}
	servers, columns := []string{"kvorum", rival}, []string{"kvorum", rival, "kvorum/" + rival}
	if slices.Contains(servers, *only) {
		servers, columns = []string{*only}, []string{*only}
	} else if *only != "" || *rounds < 0 || *duration < 0 || *scale <= 0 {
		usageError("-only must be kvorum or %s, and -rounds, -duration and -scale must be positive", rival)
	}
	pattern, err := regexp.Compile("^(" + strings.Join(flag.Args(), "|") + ")$")
	if err != nil {
		usageError("%v", err)
	}
	isSelected := func(set, name string) bool {
		return flag.NArg() == 0 || pattern.MatchString(set) || pattern.MatchString(name)
	}
	var names []string
	hasRates := false
	for _, s := range allStages() {
		for _, r := range s.rates {
			for _, name := range r.rowNames() {
				names, hasRates = append(names, name), hasRates || isSelected(s.set.name, name)
			}
		}
	}
	rows := slices.DeleteFunc(allRows(), func(r row) bool {
		names = append(names, r.name)
		return !isSelected("scenarios", r.name)
	})
	loops := slices.DeleteFunc(loopsRows(), func(r loopsRow) bool {
		names = append(names, r.name)
		return flag.NArg() == 0 || !isSelected(loopsSet, r.name)
	})
	if !hasRates && len(rows)+len(loops) == 0 {
		usageError("no row matches. The sets are headline, wide, own, scenarios and loops, and the rows are: %s", strings.Join(names, " "))
	}
	if hasRates {
		printRatesHead(servers)
		for _, s := range allStages() {
			s.run(servers, func(name string) bool { return isSelected(s.set.name, name) })
		}
		headline.summarize()
		wide.summarize()
		own.summarize()
	}
	if len(rows) > 0 {
		fmt.Printf("\n%-52s", "")
		for _, column := range columns {
			fmt.Printf(" %11s", column)
		}
		fmt.Println()
	}
	for _, r := range rows {
		compare(r, servers)
	}
	if len(loops) > 0 && !compareLoops(loops) {
		os.Exit(1)
	}
}
