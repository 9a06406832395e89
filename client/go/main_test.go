package kvorum_test

import (
	"flag"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

// TestMain runs the examples and the cluster tests only if the environment names a cluster with TLS,
// as tests/go/library_test.py does. They write to that cluster. The replay needs a file of transcripts.
func TestMain(m *testing.M) {
	var skipped []string
	if os.Getenv("KVORUM_TEST_ENDPOINTS") == "" {
		skipped = append(skipped, "Example", "TestCluster")
	}
	if os.Getenv("KVORUM_TEST_TRANSCRIPTS") == "" {
		skipped = append(skipped, "TestTranscripts")
	}
	check(flag.Set("test.skip", strings.Join(skipped, "|")))
	// Connections ignore this proxy, which never answers. Go reads the variables only once.
	proxy := must(net.Listen("tcp", "127.0.0.1:0"))
	defer proxy.Close()
	check(os.Setenv("HTTPS_PROXY", proxy.Addr().String()))
	check(os.Setenv("NO_PROXY", "none.invalid"))
	m.Run()
}

func connect() *kvorum.Client { return connectWith(certificatesOf("admin")) }

func certificatesOf(user string) string {
	return filepath.Join(os.Getenv("KVORUM_TEST_CERTIFICATES"), user)
}

func connectWith(dir string, options ...grpc.DialOption) *kvorum.Client {
	return must(kvorum.New(kvorum.Config{Endpoints: os.Getenv("KVORUM_TEST_ENDPOINTS"),
		TLS: &kvorum.TLSFiles{Dir: dir}, Timeout: time.Minute, DialOptions: options}))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
