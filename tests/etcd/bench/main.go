// Bench compares Kvorum with etcd, or with another build of Kvorum, through etcd's own client.
//
// Each round starts three new members of each server, with fsync, and the servers take turns to go first.
// The report has the medians of the rounds, and the most failed writes of any round.
// Arguments are regular expressions that select rows by their whole name.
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
	rounds   = flag.Int("rounds", 9, "the number of rounds")
	duration = flag.Duration("duration", 3*time.Second, "the length of a measurement")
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

type row struct {
	name    string
	tls     bool
	measure func(*trial) []metric
}

// Rows with these prefixes need tenants, so they leave out etcd.
const costlyPrefix, footprintPrefix = "costly-", "footprint-"

func allRows() (rows []row) {
	for _, callers := range []int{1, 16, 64, 256} {
		rows = append(rows, row{fmt.Sprint("put-", callers), false, func(t *trial) []metric { return t.puts(callers) }})
	}
	for _, callers := range []int{16, 64, 256} {
		rows = append(rows, row{fmt.Sprint("put-tls-", callers), true, func(t *trial) []metric { return t.puts(callers) }})
	}
	for _, callers := range []int{1, 16, 64, 256} {
		rows = append(rows, row{fmt.Sprint("get-", callers), false, func(t *trial) []metric { return t.gets(callers) }})
	}
	rows = append(rows,
		row{"update", false, (*trial).updates},
		row{"list-paged", false, func(t *trial) []metric { return t.lists(500) }},
		row{"list-whole", false, func(t *trial) []metric { return t.lists(0) }},
		row{"idle-watches", false, (*trial).idleWatches},
		row{"failover", false, (*trial).failover},
		row{"memory", false, (*trial).memory},
		row{"many-keys", false, func(t *trial) []metric { return t.growth(false) }},
		row{"long-history", false, func(t *trial) []metric { return t.growth(true) }},
		row{"upkeep", false, (*trial).upkeep},
		row{"neighbour", false, (*trial).besideFlood},
		row{"deletion", false, (*trial).besideDeletion})
	for i, finding := range costly.Saved() {
		rows = append(rows, row{fmt.Sprint(costlyPrefix, i+1), false, func(t *trial) []metric { return t.besideLoad(finding.Load) }})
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
	for round := range *rounds {
		for turn := range servers {
			server := servers[(round+turn)%len(servers)]
			metrics := runTrial(r, server)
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
	flag.StringVar(&cluster.EtcdPrograms, "etcd-bin", "", "the directory of etcd (default: etcd-tools in -bin)")
	flag.Parse()
	cluster.EtcdPrograms = cmp.Or(cluster.EtcdPrograms, *bin+"/etcd-tools")
	rival := "etcd"
	if *other != "" {
		rival = "other"
	}
	servers, columns := []string{"kvorum", rival}, []string{"kvorum", rival, "kvorum/" + rival}
	if slices.Contains(servers, *only) {
		servers, columns = []string{*only}, []string{*only}
	} else if *only != "" || *rounds < 1 || *duration <= 0 || *scale <= 0 {
		usageError("-only must be kvorum or %s, and -rounds, -duration and -scale must be positive", rival)
	}
	pattern, err := regexp.Compile("^(" + strings.Join(flag.Args(), "|") + ")$")
	if err != nil {
		usageError("%v", err)
	}
	var names []string
	rows := slices.DeleteFunc(allRows(), func(r row) bool {
		names = append(names, r.name)
		return flag.NArg() > 0 && !pattern.MatchString(r.name)
	})
	if len(rows) == 0 {
		usageError("no row matches. The rows are: %s", strings.Join(names, " "))
	}
	fmt.Printf("%-52s", "")
	for _, column := range columns {
		fmt.Printf(" %11s", column)
	}
	fmt.Println()
	for _, r := range rows {
		compare(r, servers)
	}
}
