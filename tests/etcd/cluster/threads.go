package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// Suspend returns when all threads have stopped. A signal alone lets the others run until one of them has handled it.
func (p *Process) Suspend(t TB) {
	t.Helper()
	Must(t, p.Signal(syscall.SIGSTOP))
	Eventually(t, "the process stops", func() error {
		threads, _ := filepath.Glob(p.procPath("task/*/stat"))
		for _, thread := range threads {
			if stat, err := os.ReadFile(thread); err == nil && !strings.Contains(string(stat), ") T ") {
				return errors.New(string(stat))
			}
		}
		return nil
	})
}

// SuspendThreads stops the threads whose names match, and returns a function that resumes them. The calling goroutine
// must call that function, because Linux ties a traced thread to the thread that attached it.
func (p *Process) SuspendThreads(t TB, matches func(name string) bool) (resume func()) {
	t.Helper()
	const seize, interrupt = 0x4206, 0x4207 // requests of ptrace that send no signal to the other threads
	runtime.LockOSThread()
	var suspended []int
	threads, _ := filepath.Glob(p.procPath("task/*"))
	for _, thread := range threads {
		name, _ := os.ReadFile(thread + "/comm")
		if !matches(strings.TrimSpace(string(name))) {
			continue
		}
		id, _ := strconv.Atoi(filepath.Base(thread))
		for _, request := range []uintptr{seize, interrupt} {
			if _, _, errno := syscall.Syscall6(syscall.SYS_PTRACE, request, uintptr(id), 0, 0, 0, 0); errno != 0 {
				Must(t, errno)
			}
		}
		_, err := syscall.Wait4(id, nil, syscall.WALL, nil)
		Must(t, err)
		suspended = append(suspended, id)
	}
	return func() {
		for _, id := range suspended {
			Must(t, syscall.PtraceDetach(id))
		}
		runtime.UnlockOSThread()
	}
}
