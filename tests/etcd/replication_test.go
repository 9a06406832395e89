package etcd_test

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// An endless burst of native calls occupies gRPC's threads. Suspending those threads has the same effect on every
// machine, however fast it is.
func TestReplicationNeedsNoThreadThatServesNativeClients(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Start(t, cluster.Options{}), bounded(t)
	for _, m := range c.Members {
		defer m.SuspendThreads(t, regexp.MustCompile("^(nexting_thread|event_engine|grpc)").MatchString)()
	}
	blocked := c.CtlCommand("topic", "list")
	blocked.Args[slices.Index(blocked.Args, "--timeout=60s")] = "--timeout=1s"
	if output, err := cluster.Output(blocked); err == nil {
		t.Fatalf("a native call succeeded, so gRPC's threads have other names: %s", output)
	}
	for i, m := range c.Members {
		ok(clientOf(c, m).Put(ctx, "key", fmt.Sprint(i)))(t)
		read := ok(clientOf(c, c.Others(m)[0]).Get(ctx, "key"))(t)
		requireEqual(t, "the value on another member", string(read.Kvs[0].Value), fmt.Sprint(i))
	}
}
