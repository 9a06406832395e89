package kvorum

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// replay runs a shardTable through one transcript of the simulator. Go has handlers instead of
// callbacks, so its reports differ from the transcript's, and only the safety rules are checked.
type replay struct {
	t     *testing.T
	place string
	table *shardTable
	clock atomic.Int64
	exits sync.Map // for each *Shard, a channel that makes its handler return

	renewals      []*renewal // nil if the table has sent none
	appliedNumber int
	tasks         map[partitionKey][]string // the result of each partition's last "start"

	leaseEnd time.Time
	ended    map[int64]bool   // for each granted token, whether its lease has ended or it was revoked
	opened   map[int64]*Shard // by token
}

// TestTranscripts is run by tests/partitions/claim_replay_test.py. tests/sim/README.md describes the format.
func TestTranscripts(t *testing.T) {
	text, err := os.ReadFile(os.Getenv("KVORUM_TEST_TRANSCRIPTS"))
	if err != nil {
		t.Fatal(err)
	}
	transcripts, opened := strings.Split(strings.TrimSpace(string(text)), "\n\n"), 0
	for _, transcript := range transcripts {
		opened += replayTranscript(t, strings.Split(transcript, "\n"))
	}
	// A table that never owns a shard would keep every safety rule.
	if expected := strings.Count(string(text), "|open "); opened < expected*9/10 {
		t.Fatalf("opened %d tokens, and the transcripts %d", opened, expected)
	}
	fmt.Printf("replayed %d transcripts\n", len(transcripts))
}

// replayTranscript returns the number of tokens that were opened.
func replayTranscript(t *testing.T, lines []string) int {
	r := &replay{t: t, tasks: map[partitionKey][]string{}, ended: map[int64]bool{}, opened: map[int64]*Shard{}}
	header := strings.Fields(lines[0])
	config := NodeConfig{Lease: time.Duration(r.number(header[2])), PrepareTimeout: time.Duration(r.number(header[3]))}
	r.table = newShardTable(config, slog.New(slog.DiscardHandler))
	r.table.now = func() time.Time { return time.Unix(0, r.clock.Load()) }
	isOver, end := context.WithCancel(context.Background())
	r.table.parent, r.table.handler = context.Background(), func(_ context.Context, s *Shard) error {
		select {
		case <-r.exitOf(s):
		case <-isOver.Done():
		}
		return nil
	}
	defer r.table.close()
	defer end()
	for i, line := range lines[1:] {
		r.place = fmt.Sprintf("transcript %s, event %d", header[1], i+1)
		parts := strings.Split(line, "|")
		r.step(strings.Split(parts[0], " "), parts[1])
		r.checkOwnership()
	}
	return len(r.opened)
}

func (r *replay) step(event []string, result string) {
	switch event[0] {
	case "clock":
		r.clock.Store(r.number(event[1]))
	case "report":
		if result != "stuck" {
			r.report(result)
		}
	case "response":
		r.respond(int(r.number(event[1])), event[2])
	case "start":
		if task := strings.Fields(result); len(task) > 0 {
			r.tasks[r.keyOf(task)] = task
		}
	case "finish":
		r.finish(r.keyOf(event), event[3] == "true")
	}
}

// report first lets the ended handlers return for which the transcript's node holds no claim.
func (r *replay) report(encoded string) {
	expected := &v1.ClaimPartitionsRequest{}
	r.decode(encoded, expected)
	for key, s := range r.running() {
		if s.ctx.Err() != nil && !slices.Contains(expected.HeldTokens, s.Token()) {
			r.exit(key, s)
		}
	}
	r.renewals = append(r.renewals, r.table.report())
}

func (r *replay) respond(number int, encoded string) {
	call := r.renewals[number-1]
	if call == nil || number <= r.appliedNumber {
		return
	}
	r.appliedNumber, call.response = number, &v1.ClaimPartitionsResponse{}
	r.decode(encoded, call.response)
	r.table.apply(call)
	for _, claim := range call.response.Granted {
		if _, isKnown := r.ended[claim.Token]; !isKnown {
			r.ended[claim.Token] = false
		}
	}
	for _, token := range call.response.RevokedTokens {
		r.ended[token] = true
	}
	r.leaseEnd = call.sent.Add(r.table.config.Lease * 9 / 10)
}

// finish lets a handler serve after a successful opening, and return after a failure or a closing.
func (r *replay) finish(key partitionKey, hasSucceeded bool) {
	task, s := r.tasks[key], r.running()[key]
	switch {
	case s == nil || s.Token() != r.number(task[4]):
	case !hasSucceeded || task[0] == "close":
		r.exit(key, s)
	case task[0] == "open" && s.Claim() == nil:
		go s.Serve(true)
		for s.State() == nil {
			<-r.table.changed
		}
	}
}

func (r *replay) checkOwnership() {
	if !r.table.now().Before(r.leaseEnd) {
		for token := range r.ended {
			r.ended[token] = true
		}
	}
	node := Node{table: r.table}
	for key, s := range r.running() {
		token := s.Token()
		if token == 0 {
			continue
		}
		if first := r.opened[token]; first != nil && first != s {
			r.t.Fatalf("%s: token %d is opened twice", r.place, token)
		}
		r.opened[token] = s
		if r.ended[token] && (s.Owned() || node.Shard(key.topic, key.index) != nil) {
			r.t.Fatalf("%s: token %d is owned after its lease or its revocation", r.place, token)
		}
	}
}

func (r *replay) running() map[partitionKey]*Shard {
	r.table.mu.RLock()
	defer r.table.mu.RUnlock()
	return maps.Clone(r.table.running)
}

func (r *replay) exitOf(s *Shard) chan struct{} {
	exit, _ := r.exits.LoadOrStore(s, make(chan struct{}))
	return exit.(chan struct{})
}

// exit makes a handler return, and waits until the table has removed its shard.
func (r *replay) exit(key partitionKey, s *Shard) {
	close(r.exitOf(s))
	for r.running()[key] == s {
		<-r.table.changed
	}
}

func (r *replay) keyOf(words []string) partitionKey {
	return partitionKey{words[1], int32(r.number(words[2]))}
}

func (r *replay) number(text string) int64 {
	value, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		r.t.Fatal(r.place, err)
	}
	return value
}

func (r *replay) decode(encoded string, message proto.Message) {
	bytes, err := hex.DecodeString(encoded)
	if err == nil {
		err = proto.Unmarshal(bytes, message)
	}
	if err != nil {
		r.t.Fatal(r.place, err)
	}
}
