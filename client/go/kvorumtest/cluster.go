// Package kvorumtest runs a development cluster for the tests of programs that use Kvorum.
package kvorumtest

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	kvorum "kvorum.invalid/kvorum.git/client/go"
)

const startTimeout, stopTimeout = time.Minute, 10 * time.Second

var readyLine = regexp.MustCompile(`^kvorumd ready .*clients=(\S+)`)

// Cluster is a running `kvorumd dev`.
type Cluster struct {
	// Endpoints is the value for [kvorum.Config] or KVORUM_ENDPOINTS.
	Endpoints string
	// Client is connected to the cluster, and is closed when the test ends.
	Client *kvorum.Client
}

// Start runs `kvorumd dev` from PATH with an empty data directory and free loopback ports, and
// stops it when the test ends. It passes flags on, such as "--controllers=3", but not the KVORUM_
// variables of the environment. If the cluster does not start, the test fails with kvorumd's log.
func Start(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	command := exec.Command("kvorumd", append([]string{"dev", "--data-dir=" + t.TempDir(), "--http-listener=off",
		"--client-listener=127.0.0.1:0", "--controller-listener=127.0.0.1:0"}, flags...)...)
	command.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "KVORUM_") })
	var log bytes.Buffer
	command.Stderr = &log
	output, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		t.Fatalf("cannot run kvorumd: %v; install Kvorum, or add the directory of its programs to PATH", err)
	}
	timer := time.AfterFunc(startTimeout, func() { command.Process.Kill() })
	endpoints := readEndpoints(output)
	timer.Stop()
	if endpoints == "" {
		err = stop(command)
		t.Fatalf("kvorumd dev did not become ready (%v):\n%s", err, &log)
	}
	go io.Copy(io.Discard, output)
	t.Cleanup(func() {
		if err := stop(command); err != nil || t.Failed() {
			t.Logf("kvorumd dev has ended (%v):\n%s", command.ProcessState, &log)
		}
	})
	client, err := kvorum.New(kvorum.Config{Endpoints: endpoints})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &Cluster{Endpoints: endpoints, Client: client}
}

// readEndpoints returns an empty string if the output ends before kvorumd is ready.
func readEndpoints(output io.Reader) string {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if match := readyLine.FindStringSubmatch(lines.Text()); match != nil {
			return match[1]
		}
	}
	return ""
}

func stop(command *exec.Cmd) error {
	command.Process.Signal(syscall.SIGTERM)
	defer time.AfterFunc(stopTimeout, func() { command.Process.Kill() }).Stop()
	return command.Wait()
}
