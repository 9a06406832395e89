// Runs the Go library's nodes for ../partitions/fleet.py, which describes the protocol.
package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	kvorum "kvorum.invalid/kvorum.git/client/go"
	v1 "kvorum.invalid/kvorum.git/client/go/kvorumv1"
)

// entries runs the commands that use no node.
type entries struct {
	client *kvorum.Client
	ttl    time.Duration
	stub   v1.EntryServiceClient
	lock   *kvorum.Lock
}

func (e *entries) run(words []string) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), e.ttl)
	defer cancel()
	switch {
	case words[0] == "lock":
		e.lock, err = e.client.Lock(ctx, words[1]+"-lock", nil, kvorum.SessionConfig{TTL: e.ttl})
		go func() {
			for event := range e.client.Watch(context.Background(), words[1]) {
				if event.Type == kvorum.EventPut {
					fmt.Println("saw", string(event.Value))
				}
			}
		}()
	case words[0] == "put":
		_, err = e.client.Put(ctx, words[1], []byte(words[2]), kvorum.If(e.lock.Guard()))
	case words[1] == "library":
		_, err = e.client.Put(ctx, "timed", nil)
	default:
		_, err = e.stub.Put(ctx, &v1.PutEntryRequest{Key: "timed"})
	}
	return err
}

// counters runs the commands of the ReplicatedNode.
type counters struct {
	*kvorum.ReplicatedNode
	open sync.Map // the leader epochs of the running handlers, by partition
}

func (c *counters) lead(ctx context.Context, lead *kvorum.Leadership) error {
	fmt.Println("gained counters", lead.Partition, lead.Epoch, monotonic())
	c.open.Store(lead.Partition, lead.Epoch)
	<-ctx.Done()
	c.open.Delete(lead.Partition)
	fmt.Println("lost counters", lead.Partition, lead.Epoch, monotonic())
	return nil
}

// token returns -1 unless the partition's handler has announced its leadership.
func (c *counters) token(partition int32) int64 {
	epoch, _ := c.open.Load(partition)
	if lead := c.Leadership("counters", partition); lead != nil && epoch == lead.Epoch {
		return int64(lead.Epoch)
	}
	return -1
}

func (c *counters) report(report string, partition, token, follower int32, epoch int64) (result []any) {
	lead := c.Leadership("counters", partition)
	if lead == nil || lead.Epoch != token {
		return nil
	}
	switch report {
	case "caught-up":
		lead.CaughtUp(follower, epoch)
	case "lagging":
		lead.Lagging(follower)
	case "recovered":
		lead.Recovered()
	}
	required, _ := lead.RequiredReplicas()
	for _, id := range required {
		result = append(result, id)
	}
	return result
}

type driver struct {
	entries  entries
	counters counters
	failures sync.Map // its keys are the errors of the nodes
	node     *kvorum.Node
	router   func() (*kvorum.Router, error)
	traits   string
	changed  *sync.Cond
	settings map[string]int // guarded by changed.L
}

func monotonic() int64 {
	var now unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return now.Nano()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	check(err)
	return value
}

func (d *driver) set(name string, value int) {
	d.changed.L.Lock()
	defer d.changed.L.Unlock()
	d.settings[name] = value
	d.changed.Broadcast()
}

func (d *driver) get(name string) int {
	d.changed.L.Lock()
	defer d.changed.L.Unlock()
	return d.settings[name]
}

// work waits while a setting has a value, and then takes the time of a step. It ignores the context.
func (d *driver) work(step, setting string, value int) {
	d.changed.L.Lock()
	for d.settings[setting] == value {
		d.changed.Wait()
	}
	d.changed.L.Unlock()
	time.Sleep(time.Duration(d.get(step)) * time.Millisecond)
}

func (d *driver) handle(ctx context.Context, shard *kvorum.Shard) error {
	partition := int(shard.Partition)
	if strings.Contains(d.traits, "prepares") {
		d.work("prepare", "hang", partition)
		fmt.Println("prepared", partition)
	}
	if err := shard.Claim(); err != nil {
		fmt.Println("cancelled", partition)
		return err
	}
	if partition == d.get("refuse") {
		return errors.New("the test refuses this partition")
	}
	fmt.Println("gained shards", partition, shard.Token(), monotonic())
	if strings.Contains(d.traits, "watches") {
		context.AfterFunc(ctx, func() { fmt.Println("ended", shard.Token(), monotonic()) })
	}
	d.work("gained", "hang", partition)
	err := shard.Serve(nil)
	d.work("lost", "block", 1)
	fmt.Println("lost shards", partition, shard.Token(), monotonic())
	return err
}

// disturb runs the commands that must not end the connection to the witness.
func disturb(command string) []any {
	switch command {
	case "fork":
		check(exec.Command("true").Run())
	case "spawn":
		child := exec.Command("sleep", "60")
		check(child.Start())
		return []any{child.Process.Pid}
	case "interrupt":
		signal.Notify(make(chan os.Signal, 1), unix.SIGUSR1)
		threads, err := os.ReadDir("/proc/self/task")
		check(err)
		for _, thread := range threads {
			_ = unix.Tgkill(os.Getpid(), number(thread.Name()), unix.SIGUSR1) // the thread may have ended
		}
		runtime.GC()
	default:
		log.Fatal("unknown command ", command)
	}
	return nil
}

func (d *driver) answer(words []string) (result []any) {
	switch words[0] {
	case "lock", "put", "time":
		start := monotonic()
		check(d.entries.run(words))
		return []any{monotonic() - start}
	case "owned":
		result = append(result, monotonic())
		for partition := range int32(number(words[2])) {
			token := int64(-1)
			if words[1] == "counters" {
				token = d.counters.token(partition)
			} else if shard := d.node.Shard(words[1], partition); shard != nil {
				token = shard.Token()
			}
			result = append(result, token)
		}
	case "required", "caught-up", "lagging", "recovered":
		return d.counters.report(words[0], int32(number(words[1])), int32(number(words[2])), int32(number(words[3])),
			int64(number(words[4])))
	case "guard":
		guard := d.counters.Leadership("counters", 0).Guard().GetPartitionLeader()
		return []any{guard.TopicId, guard.PartitionIndex, guard.LeaderEpoch}
	case "epoch":
		return []any{d.counters.Epoch()}
	case "errors":
		for failure := range d.failures.Range {
			result = append(result, failure)
		}
	case "route":
		router, err := d.router()
		check(err)
		partition, address, _ := router.Route(words[1])
		return []any{partition, address}
	case "key":
		if shard := d.node.ShardFor("shards", words[1]); shard != nil {
			return []any{shard.Partition}
		}
		return []any{-1}
	case "load":
		if shard := d.node.Shard("shards", int32(number(words[1]))); shard != nil {
			shard.AddLoad(float64(number(words[2])))
		}
	case "ready":
		if d.node.Ready() {
			return []any{"ready"}
		}
	case "proven":
		if d.node.Proven() {
			return []any{"proven"}
		}
	case "refuse", "hang":
		d.set(words[0], number(words[1]))
	case "delay":
		d.set(words[1], number(words[2]))
	case "block":
		d.set("block", 1)
	case "unblock":
		d.set("block", 0)
	default:
		return disturb(words[0])
	}
	return result
}

func (d *driver) noteEnd(err error) {
	if err != nil {
		d.failures.Store(err.Error(), nil)
	}
}

func main() {
	id, port, endpoints, traits := os.Args[1], os.Args[2], os.Args[3], os.Args[5]
	lease := time.Duration(number(os.Args[4])) * time.Millisecond
	client, err := kvorum.New(kvorum.Config{Endpoints: endpoints})
	check(err)
	defer client.Close()
	capacity, err := strconv.ParseFloat(cmp.Or(os.Getenv("NODE_CAPACITY"), "0"), 64)
	check(err)
	node, err := client.NewNode(kvorum.NodeConfig{Name: "node-" + id, Address: "127.0.0.1:" + port,
		Topics: []string{"shards"}, Lease: lease, PrepareTimeout: lease, StopTimeout: lease,
		Capacity: capacity, Witness: os.Getenv("NODE_WITNESS")})
	check(err)
	listener, err := net.Listen("tcp", "127.0.0.1:"+port)
	check(err)
	defer listener.Close()
	replicated, err := client.NewReplicatedNode(kvorum.ReplicatedNodeConfig{ID: int32(number(id) + 100),
		Address: "127.0.0.1:" + port, Topics: []string{"counters"}})
	check(err)
	plain, err := grpc.NewClient(strings.Split(endpoints, ",")[0], grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(err)
	ctx, stop := context.WithCancel(context.Background())
	d := &driver{node: node, counters: counters{ReplicatedNode: replicated}, traits: traits, changed: sync.NewCond(&sync.Mutex{}),
		entries:  entries{client: client, ttl: lease, stub: v1.NewEntryServiceClient(plain)},
		settings: map[string]int{"refuse": -1, "hang": -1},
		router:   sync.OnceValues(func() (*kvorum.Router, error) { return client.NewRouter(ctx, "shards") })}
	go func() {
		defer stop()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan() && lines.Text() != "stop"; {
			fmt.Println(append([]any{"="}, d.answer(strings.Fields(lines.Text()))...)...)
		}
	}()
	var nodes sync.WaitGroup
	nodes.Go(func() { d.noteEnd(node.Serve(ctx, d.handle)) })
	nodes.Go(func() { d.noteEnd(replicated.Serve(ctx, d.counters.lead)) })
	<-ctx.Done()
	nodes.Wait()
	for failure := range d.failures.Range {
		log.Fatal(failure)
	}
}
