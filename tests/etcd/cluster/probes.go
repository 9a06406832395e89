package cluster

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Metrics are the values of one scrape, by their names with their labels.
type Metrics map[string]float64

// Sum adds up the values of a metric whose labels contain all the given texts.
func (m Metrics) Sum(name string, labels ...string) (sum float64) {
next:
	for series, value := range m {
		if family, all, _ := strings.Cut(series, "{"); family == name {
			for _, label := range labels {
				if !strings.Contains(all, label) {
					continue next
				}
			}
			sum += value
		}
	}
	return sum
}

// Metrics scrapes a controller. It returns an error if the controller's loops do not answer in time.
func (m *Member) Metrics() (Metrics, error) {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(m.WebURL() + "/metrics")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	metrics := Metrics{}
	for line := range strings.Lines(string(page)) {
		if space := strings.LastIndexByte(line, ' '); space > 0 && line[0] != '#' {
			metrics[line[:space]], _ = strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
		}
	}
	if err == nil && metrics.Sum("kvorum_raft_epoch") == 0 {
		err = fmt.Errorf("member %d has not reported its epoch", m.ID)
	}
	return metrics, err
}

// AwaitMetrics repeats Metrics until it succeeds.
func (m *Member) AwaitMetrics() (metrics Metrics) {
	m.cluster.t.Helper()
	m.await("reports its metrics", func() (err error) {
		metrics, err = m.Metrics()
		return err
	})
	return metrics
}

// Signal sends a signal without waiting for its effect.
func (p *Process) Signal(signal syscall.Signal) error { return p.command.Process.Signal(signal) }

// ThreadClock returns a function that reads the CPU time of the named thread, or nil if there is no such thread.
// The time of a running thread can be one tick of the kernel old, which is up to 4 ms on most systems.
func (p *Process) ThreadClock(name string) func() time.Duration {
	threads, _ := filepath.Glob(p.procPath("task/*"))
	for _, thread := range threads {
		if text, _ := os.ReadFile(thread + "/comm"); string(text) == name+"\n" {
			return func() time.Duration { return threadTime(thread) }
		}
	}
	return nil
}

// ThreadTimes returns the CPU time of each thread, by its directory in /proc.
func (p *Process) ThreadTimes() map[string]time.Duration {
	times := map[string]time.Duration{}
	threads, _ := filepath.Glob(p.procPath("task/*"))
	for _, thread := range threads {
		times[thread] = threadTime(thread)
	}
	return times
}

func threadTime(thread string) (cpu time.Duration) {
	text, _ := os.ReadFile(thread + "/schedstat")
	fmt.Sscan(string(text), &cpu)
	return cpu
}

// CreateSnapshot makes one controller write a snapshot. That needs no leader.
func (m *Member) CreateSnapshot() {
	m.cluster.t.Helper()
	alone := &Cluster{Options: m.cluster.Options, Dir: m.cluster.Dir, Members: []*Member{m}, t: m.cluster.t}
	alone.Ctl("snapshot", "create")
}
