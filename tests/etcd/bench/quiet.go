package main

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
	"kvorum.invalid/kvorum.git/tests/etcd/costly"
)

// This variable holds a quietLogin in JSON, and makes the program the quiet client.
const quietVariable = "BENCH_QUIET_CLIENT"

type quietLogin struct {
	Endpoints          []string
	Username, Password string
}

type quietResult struct {
	Latencies []time.Duration
	Failures  int
}

// runQuietClient prints an empty result once it has its lease. It then puts until its input ends, and prints the result.
func runQuietClient(loginText string) {
	t := &trial{ctx: context.Background()}
	var login quietLogin
	cluster.Must(t, json.Unmarshal([]byte(loginText), &login))
	client, err := clientv3.New(clientv3.Config{
		Endpoints: login.Endpoints, Username: login.Username, Password: login.Password, Logger: zap.NewNop(), DialTimeout: cluster.Timeout,
	})
	cluster.Must(t, err)
	quiet, output := costly.NewQuiet(t.ctx, t, client, 3*time.Second), json.NewEncoder(os.Stdout)
	var result quietResult
	cluster.Must(t, output.Encode(result))
	var done atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		done.Store(true)
	}()
	for len(result.Latencies) == 0 || !done.Load() {
		start := time.Now()
		if quiet.Put(t.ctx) != nil {
			result.Failures++
		}
		result.Latencies = append(result.Latencies, time.Since(start))
	}
	cluster.Must(t, output.Encode(result))
}

// beside measures a quiet client with a lease of 3 s while `disturb` runs. On Kvorum, it has a tenant of its own.
// It runs in another process, because here it would wait for the load's goroutines and for their garbage collection.
func (t *trial) beside(disturb func()) []metric {
	config := costly.QuietLogin(t.Cluster)
	login := must(json.Marshal(quietLogin{config.Endpoints, config.Username, config.Password}))(t)
	command := cluster.Command(must(os.Executable())(t))
	command.Env, command.Stderr = append(command.Env, quietVariable+"="+string(login)), os.Stderr
	input, output := must(command.StdinPipe())(t), json.NewDecoder(must(command.StdoutPipe())(t))
	cluster.Must(t, command.Start())
	var result quietResult
	cluster.Must(t, output.Decode(&result))
	disturb()
	input.Close()
	cluster.Must(t, output.Decode(&result))
	cluster.Must(t, command.Wait())
	latencies := result.Latencies
	slices.Sort(latencies)
	return []metric{
		{"median ms", milliseconds(latencies[len(latencies)/2])}, {"p99 ms", milliseconds(latencies[len(latencies)*99/100])},
		{"longest write ms", milliseconds(latencies[len(latencies)-1])}, {"failed writes", float64(result.Failures)},
	}
}
