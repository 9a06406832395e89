package etcd_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// steppedRun is a kvorumctl whose stderr has room for one message, so a test can hold it at the next one.
type steppedRun struct {
	t       *testing.T
	command *exec.Cmd
	stderr  *os.File
	output  string
}

func packetPipe(t *testing.T) (reader, writer *os.File) {
	var ends [2]int
	cluster.Must(t, syscall.Pipe2(ends[:], syscall.O_CLOEXEC|syscall.O_DIRECT))
	_, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(ends[1]), syscall.F_SETPIPE_SZ, uintptr(os.Getpagesize()))
	requireEqual(t, "the error of shrinking a pipe", errno, 0)
	reader, writer = os.NewFile(uintptr(ends[0]), "reader"), os.NewFile(uintptr(ends[1]), "writer")
	t.Cleanup(func() { reader.Close(); writer.Close() })
	return reader, writer
}

func startStepped(t *testing.T, command *exec.Cmd) *steppedRun {
	reader, writer := packetPipe(t)
	command.Stderr = writer
	cluster.Must(t, command.Start())
	writer.Close()
	t.Cleanup(func() { command.Process.Kill() })
	return &steppedRun{t: t, command: command, stderr: reader}
}

// holdAfter returns when the command has done the work that `text` announces, and waits to print more.
func (r *steppedRun) holdAfter(text string) {
	copyReader, copyWriter := packetPipe(r.t)
	message := make([]byte, os.Getpagesize())
	for {
		size, err := syscall.Tee(int(r.stderr.Fd()), int(copyWriter.Fd()), len(message), 0)
		if err == syscall.EINTR {
			continue
		}
		if size <= 0 {
			r.t.Fatalf("the command has ended before %q: %s", text, r.output)
		}
		if strings.Contains(string(message[:ok(copyReader.Read(message))(r.t)]), text) {
			break
		}
		r.output += string(message[:ok(r.stderr.Read(message))(r.t)])
	}
	cluster.Eventually(r.t, "the command waits for its stderr", func() error {
		place, _ := os.ReadFile(fmt.Sprintf("/proc/%d/wchan", r.command.Process.Pid))
		if !strings.Contains(string(place), "pipe_write") {
			return fmt.Errorf("it is in %s", place)
		}
		return nil
	})
}

// finish returns all messages, and whether the command has succeeded.
func (r *steppedRun) finish() (string, bool) {
	// A short read would discard the rest of a packet.
	message := make([]byte, os.Getpagesize())
	for size, err := r.stderr.Read(message); err != io.EOF; size, err = r.stderr.Read(message) {
		cluster.Must(r.t, err)
		r.output += string(message[:size])
	}
	err := r.command.Wait()
	return r.output, err == nil
}

// takeWayOut follows the message of a failed run until the move is complete.
func (m *move) takeWayOut(output string) {
	for attempt := 0; attempt < 3; attempt++ {
		m.t.Logf("the failed run has printed:\n%s", output)
		switch {
		case strings.Contains(output, "Do not thaw"):
			m.requireFrozen()
			m.goBackByHand()
		case strings.Contains(output, "To finish"):
			m.requireFrozen()
			m.finishByHand()
			return
		case regexp.MustCompile(`[Rr]un (it|the command) again`).MatchString(output):
			m.requireFrozen()
		case strings.Contains(output, "Step 2"):
			m.t.Fatal("the message names no way out")
		}
		text, err := m.command().CombinedOutput()
		if output = string(text); err == nil {
			return
		}
	}
	m.t.Fatalf("the move keeps failing:\n%s", output)
}

func TestMoveUnderEachFault(t *testing.T) {
	needAllFaults(t)
	// The last result runs after the command has ended.
	faults := map[string]func(*move, *steppedRun, *cluster.Member) func(){
		"killed command": func(_ *move, r *steppedRun, _ *cluster.Member) func() { r.command.Process.Kill(); return nil },
		"interrupted command": func(_ *move, r *steppedRun, _ *cluster.Member) func() {
			r.command.Process.Signal(syscall.SIGTERM)
			return nil
		},
		"killed etcd leader": func(_ *move, _ *steppedRun, leader *cluster.Member) func() { leader.Kill(); return nil },
		"killed controller": func(m *move, _ *steppedRun, _ *cluster.Member) func() {
			leader := m.kvorum.Leader()
			leader.Kill()
			return leader.Launch
		},
		"lifted alarm": func(m *move, _ *steppedRun, leader *cluster.Member) func() {
			if leader.Running() {
				m.disarm()
				m.putInEtcd("behind the alarm")
			}
			return nil
		},
		"lagging member": func(m *move, _ *steppedRun, leader *cluster.Member) func() {
			if !leader.Running() {
				return nil
			}
			return suspend(m.t, m.etcd.Others(leader)[0])
		},
	}
	holds := map[string]string{"checked": "Step 1", "frozen": "Step 2", "fenced": "Before step 4", "copied": "Step 3", "stopped": "Step 4"}
	for name, fault := range faults {
		for state, message := range holds {
			t.Run(name+"/"+state, func(t *testing.T) {
				t.Parallel()
				m := startPlainMove(t, 3, cluster.Options{})
				client, leader := clientOf(m.etcd), m.etcd.Leader()
				requireHeld, writes := holdLease(t, client, "lock", 100), startLedger(t, client, "")
				run := startStepped(t, m.command("--timeout=10s"))
				run.holdAfter(message)
				if state != "checked" {
					m.requireFrozen()
				}
				repair := fault(m, run, leader)
				output, hasMoved := run.finish()
				if repair != nil {
					repair()
				}
				if !hasMoved {
					m.takeWayOut(output)
				}
				writes.verify(1)
				requireHeld()
				if name == "lifted alarm" && state != "stopped" {
					requireEqual(t, "the write behind the alarm", ok(client.Get(bounded(t), "behind the alarm"))(t).Count, 1)
				}
			})
		}
	}
}

func (m *move) putInEtcd(key string) {
	client := clientOf(m.etcd)
	cluster.Eventually(m.t, "etcd takes a write", func() error { return failure(client.Put(bounded(m.t), key, "")) })
}

func TestMoveAfterABadCommand(t *testing.T) {
	needAllFaults(t)
	m := startPlainMove(t, 3, cluster.Options{})
	writes := startLedger(t, clientOf(m.etcd), "")
	for _, failure := range []struct{ stop, message string }{
		{m.killCommand("[1-2]") + " && exit 3", "exited with code 3"},
		{m.killCommand("[1-2]"), "etcd still answers at " + m.etcd.Members[2].Address},
		{m.stopCommand() + " && false", "exited with code 1"},
	} {
		// The list lacks the survivor, which etcd advertises.
		arguments := m.arguments(failure.stop, "--timeout=5s")
		arguments[4] = m.etcd.Members[0].Address
		requireCtl(t, m.kvorum, 1, "(?s)"+failure.message+".*To finish.*To go back", arguments...)
		m.requireFrozen()
		m.goBackByHand()
		writes.awaitProgress()
	}
	requireCtl(t, m.kvorum, 1, "To finish", m.arguments(m.killCommand("1")+" && false")...)
	m.finishByHand()
	writes.verify(1)
}

func TestMoveThatWaitedLeavesAFinishedMoveAlone(t *testing.T) {
	needAllFaults(t)
	m := startPlainMove(t, 1, cluster.Options{})
	writes := startLedger(t, clientOf(m.etcd), "")
	late := startStepped(t, m.command("--replace"))
	late.holdAfter("Step 1")
	ok(cluster.Output(m.command()))(t)
	output, _ := late.finish()
	requireMatch(t, output, "nothing was changed")
	writes.verify(1)
}

func TestMoveNoticesWritesOfARestartedMember(t *testing.T) {
	needAllFaults(t)
	m := startPlainMove(t, 1, cluster.Options{})
	// The command ends a second after the write, which the move must see in that time.
	done := filepath.Join(m.etcd.Dir, "done")
	stop := fmt.Sprintf("%s; until [ -e %s ]; do sleep 0.1; done; sleep 1; %s", m.killCommand("1"), done, m.stopCommand())
	first := m.etcd.Members[0].Process
	run := cluster.Spawn(t, m.etcd.Dir+"/move.log", m.kvorum.CtlCommand(m.arguments(stop)...))
	awaitEnd(t, first)
	m.etcd.Members[0].Launch()
	m.disarm()
	m.putInEtcd("late")
	m.etcd.File("done", "")
	awaitEnd(t, run)
	requireMatch(t, run.Log(), "Do not thaw tenant app. Move the addresses back with `kvorumctl tenant alter app --port")
}

func awaitEnd(t *testing.T, p *cluster.Process) {
	cluster.Eventually(t, "a process ends", func() error {
		if p.Running() {
			return fmt.Errorf("%s", p.Tail())
		}
		return nil
	})
}

// The address leads new connections to the tenant, but the command has not stopped etcd.
func TestMoveFindsASurvivorBehindALoadBalancer(t *testing.T) {
	needAllFaults(t)
	balancer := ok(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { balancer.Close() })
	m := startPlainMove(t, 1, cluster.Options{Flags: []string{"--advertise-client-urls=http://" + balancer.Addr().String()}})
	moved, targets := filepath.Join(m.etcd.Dir, "moved"), []string{m.etcd.Members[0].Address, m.kvorum.MembersOf("app")[0].Address}
	go func() {
		for client, err := balancer.Accept(); err == nil; client, err = balancer.Accept() {
			target := targets[0]
			if failure(os.Stat(moved)) == nil {
				target = targets[1]
			}
			if server, err := net.Dial("tcp", target); err == nil {
				go func() { io.Copy(server, client); server.Close() }()
				go func() { io.Copy(client, server); client.Close() }()
			}
		}
	}()
	arguments := m.arguments("touch "+moved, "--timeout=5s")
	arguments[4] = balancer.Addr().String()
	requireCtl(t, m.kvorum, 1, "etcd still answers", arguments...)
}

func TestMoveRefusesAListenerThatClientsCannotUse(t *testing.T) {
	needAllFaults(t)
	for _, hasTLS := range []bool{false, true} {
		c := cluster.Start(t, cluster.Options{Size: 1, TLS: !hasTLS})
		etcd := cluster.Start(t, cluster.Options{Size: 1, TLS: hasTLS, Etcd: true})
		arguments := []string{"tenant", "move-in", cluster.Tenant, "--from", etcd.Members[0].URL(), "--stop-with=false", "--dry-run"}
		if hasTLS {
			arguments = append(arguments, "--from-ca", etcd.Certificates("ca.crt"))
		}
		requireCtl(t, c, 4, "no client could connect", arguments...)
	}
}

func TestMoveThroughALaggingMember(t *testing.T) {
	needAllFaults(t)
	m := startPlainMove(t, 3, cluster.Options{})
	leader := m.etcd.Leader()
	follower := m.etcd.Others(leader)[0]
	arguments := m.arguments(m.stopCommand())
	arguments[4] = follower.Address
	run := startStepped(t, m.kvorum.CtlCommand(arguments...))
	run.holdAfter("Step 2")
	resume := suspend(t, follower)
	client := clientOf(m.etcd, leader)
	fillMegabytes(t, client, "late/", 10)
	before := readContents(t, client)
	resume()
	if output, hasMoved := run.finish(); !hasMoved {
		t.Fatal(output)
	}
	cluster.Eventually(t, "the tenant serves", func() error { return failure(client.Get(bounded(t), "late")) })
	requireSameContents(t, readContents(t, client), before)
}

// The alarm is lifted and raised again between the snapshot and the operator's command.
func TestMoveNoticesWritesBehindARenewedAlarm(t *testing.T) {
	needAllFaults(t)
	m := startPlainMove(t, 1, cluster.Options{})
	client := clientOf(m.etcd)
	run := startStepped(t, m.command())
	run.holdAfter("Before step 4")
	alarm := ok(client.AlarmList(bounded(t)))(t).Alarms[0]
	resume := suspend(t, m.kvorum.Members...)
	outputs := make(chan string)
	go func() {
		output, _ := run.finish()
		outputs <- output
	}()
	cluster.Eventually(t, "etcd has sent its second snapshot", func() error {
		metrics, err := fetch(http.DefaultClient, ok(http.NewRequest("GET", m.urls()+"/metrics", nil))(t))
		if !regexp.MustCompile(`grpc_server_handled_total\{grpc_code="OK",grpc_method="Snapshot".*\} 2`).MatchString(metrics) {
			return fmt.Errorf("it has not: %v", err)
		}
		return nil
	})
	m.disarm()
	m.putInEtcd("late")
	ok(pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(bounded(t),
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: alarm.MemberID, Alarm: alarm.Alarm}))(t)
	resume()
	requireMatch(t, <-outputs, "(?s)alarm was lifted during the copy.*etcd takes writes again")
	m.putInEtcd("later")

	// An alarm of etcd's own is neither passed nor lifted.
	ok(pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(bounded(t),
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 1, Alarm: alarm.Alarm}))(t)
	requireCtl(t, m.kvorum, 1, "Repair it first", m.arguments("false")...)
	requireEqual(t, "alarms", len(ok(client.AlarmList(bounded(t)))(t).Alarms), 1)
}
