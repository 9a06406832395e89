package kvorum_test

import (
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	"kvorum.invalid/kvorum.git/client/go/kvorumtest"
)

func TestClusterFixturesAreSeparateAndEndWithTheirTest(t *testing.T) {
	t.Setenv("KVORUM_TLS_DIRECTORY", t.TempDir()) // kvorumd would fail if it read this
	var endpoints []string
	t.Run("running", func(t *testing.T) {
		for _, cluster := range []*kvorumtest.Cluster{kvorumtest.Start(t), kvorumtest.Start(t, "--controllers=3")} {
			must(cluster.Client.Put(t.Context(), "new", nil, kvorum.IfVersion(0)))
			endpoints = append(endpoints, strings.Split(cluster.Endpoints, ",")...)
		}
	})
	if len(endpoints) != 4 {
		t.Fatal(endpoints)
	}
	if conn, err := net.Dial("tcp", endpoints[0]); err == nil {
		conn.Close()
		t.Fatal("the cluster still runs")
	}
}

// fatalRecorder ends its goroutine at Fatalf, without failing the real test.
type fatalRecorder struct {
	testing.TB
	message chan string
}

func (r fatalRecorder) Fatalf(format string, arguments ...any) {
	r.message <- fmt.Sprintf(format, arguments...)
	runtime.Goexit()
}

func TestClusterFixtureTellsWhyItCannotStart(t *testing.T) {
	recorder := fatalRecorder{t, make(chan string)}
	go kvorumtest.Start(recorder, "--no-such-flag")
	if message := <-recorder.message; !strings.Contains(message, "--no-such-flag") {
		t.Error(message)
	}
	t.Setenv("PATH", "")
	go kvorumtest.Start(recorder)
	if message := <-recorder.message; !strings.Contains(message, "install Kvorum") {
		t.Error(message)
	}
}
