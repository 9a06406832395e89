package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Timeout bounds every wait. It is long because tests share a busy machine.
const Timeout = 2 * time.Minute

// TB is the part of testing.TB that this package needs, so that programs can use it too.
type TB interface {
	Helper()
	Fatalf(format string, args ...any)
	Logf(format string, args ...any)
	Failed() bool
	Cleanup(func())
}

// Eventually repeats check until it returns nil.
func Eventually(t TB, what string, check func() error) {
	t.Helper()
	deadline := time.Now().Add(Timeout)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s: %v", what, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// Must fails the test if err is not nil.
func Must(t TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// FreeAddress reserves a loopback port until the test ends. The socket stays bound without
// listening, so that no other test gets the port of a stopped server.
func FreeAddress(t TB) string {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	Must(t, err)
	t.Cleanup(func() { syscall.Close(socket) })
	Must(t, syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	Must(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	bound, err := syscall.Getsockname(socket)
	Must(t, err)
	return fmt.Sprintf("127.0.0.1:%d", bound.(*syscall.SockaddrInet4).Port)
}

// Command returns a command without the variables that could point it to the user's own cluster.
func Command(program string, args ...string) *exec.Cmd {
	command := exec.Command(program, args...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	foreign := regexp.MustCompile(`^(KVORUM|ETCD|KUBE|PATRONI|PG|(?i:https?_proxy))`)
	for _, variable := range os.Environ() {
		if !foreign.MatchString(variable) || strings.HasPrefix(variable, "KVORUM_MUTANT=") {
			command.Env = append(command.Env, variable)
		}
	}
	return command
}

// Output runs a command, and returns its standard output. An error includes its standard error.
func Output(command *exec.Cmd) (string, error) {
	var output, problems strings.Builder
	command.Stdout, command.Stderr = &output, &problems
	err := command.Start()
	if err == nil {
		defer time.AfterFunc(Timeout, func() { command.Process.Kill() }).Stop()
		err = command.Wait()
	}
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", command, err, &output, &problems)
	}
	return output.String(), err
}

// Process is a child process that appends its output to a file.
type Process struct {
	command *exec.Cmd
	log     string
	ended   chan struct{}
}

// Spawn starts a process, and kills it when the test ends.
func Spawn(t TB, log string, command *exec.Cmd) *Process {
	t.Helper()
	file, err := os.OpenFile(log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	Must(t, err)
	defer file.Close()
	command.Stdout, command.Stderr = file, file
	Must(t, command.Start())
	p := &Process{command, log, make(chan struct{})}
	go func() {
		command.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.End(syscall.SIGKILL)
	})
	return p
}

// End sends a signal, and waits until the process has ended.
func (p *Process) End(signal syscall.Signal) {
	p.command.Process.Signal(signal)
	<-p.ended
}

// Running reports whether the process has not ended.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Log returns the output of this process and of its predecessors with the same file.
func (p *Process) Log() string {
	text, _ := os.ReadFile(p.log)
	return string(text)
}

// Tail returns the last lines of the output.
func (p *Process) Tail() string {
	lines := strings.Split(p.Log(), "\n")
	return filepath.Base(p.log) + ":\n" + strings.Join(lines[max(0, len(lines)-15):], "\n")
}

func (p *Process) procPath(name string) string {
	return fmt.Sprintf("/proc/%d/%s", p.command.Process.Pid, name)
}

// CPU returns the processor time that a running process has used.
func (p *Process) CPU() time.Duration {
	text, _ := os.ReadFile(p.procPath("stat"))
	_, rest, found := strings.Cut(string(text), ") ")
	if !found {
		return 0
	}
	fields := strings.Fields(rest)
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// MemoryMiB returns a size from /proc/PID/status, such as VmRSS, or 0 if the process has ended.
func (p *Process) MemoryMiB(field string) float64 {
	text, _ := os.ReadFile(p.procPath("status"))
	match := regexp.MustCompile(field + `:\s+(\d+)`).FindSubmatch(text)
	if match == nil {
		return 0
	}
	kib, _ := strconv.ParseFloat(string(match[1]), 64)
	return kib / 1024
}
