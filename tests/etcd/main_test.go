// Tests of etcd's API against running controllers. README.md describes how to run them.
package etcd_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

var onEtcd = flag.Bool("on-etcd", false, "test etcd instead of Kvorum, to check a test itself")

func init() {
	flag.StringVar(&cluster.Programs, "bin", "../../build/quick/bin", "the directory of kvorumd and kvorumctl")
	flag.IntVar(&cluster.Loops, "loops", cluster.Loops, "the number of etcd loops of each controller, unless a test sets it")
	flag.StringVar(&cluster.EtcdPrograms, "etcd-bin", "", "the directory of etcd, etcdctl and etcdutl (default: etcd-tools in -bin)")
}

func TestMain(m *testing.M) {
	flag.Parse()
	cluster.Programs, _ = filepath.Abs(cluster.Programs)
	cluster.EtcdPrograms, _ = filepath.Abs(cmp.Or(cluster.EtcdPrograms, cluster.Programs+"/etcd-tools"))
	m.Run()
}

// bounded returns a context that ends after the common timeout, so that a hanging call fails its test.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// ok unwraps the result of a call that must succeed: ok(client.Get(ctx, key))(t).
func ok[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		cluster.Must(t, err)
		return value
	}
}

// failure drops the result of a call that must fail.
func failure[T any](_ T, err error) error { return err }

func requireEqual[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// awaitAtLeast waits until a counter has reached the goal, or the test has failed.
func awaitAtLeast(t *testing.T, what string, counter *atomic.Int64, goal int64) {
	t.Helper()
	cluster.Eventually(t, what, func() error {
		if got := counter.Load(); got < goal && !t.Failed() {
			return fmt.Errorf("got %d, want %d", got, goal)
		}
		return nil
	})
}
