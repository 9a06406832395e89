package kvorum

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxSocketPath         = 107 // on Linux
	witnessReconnectPause = time.Second
	witnessWriteWait      = 100 * time.Millisecond
)

// witness is a node's connection to `kvorumctl node witness`. The witness takes the end of the
// connection as proof that no shard is in use, so only close, or the witness itself, may end it.
// Go makes the socket close-on-exec, and raises no SIGPIPE for it.
type witness struct {
	stop    context.CancelFunc
	stopped chan struct{}
	line    atomic.Pointer[string] // nil before the first registration

	mu   sync.Mutex // is held during writes, so that the newest line is the last
	conn net.Conn   // the last connection, or nil
}

func connectWitness(path string, logger *slog.Logger) *witness {
	ctx, stop := context.WithCancel(context.Background())
	w := &witness{stop: stop, stopped: make(chan struct{})}
	go func() {
		defer close(w.stopped)
		for hasWarned := false; ctx.Err() == nil; sleep(ctx, witnessReconnectPause) {
			conn, err := net.Dial("unix", path)
			if err == nil {
				hasWarned = false
				w.hold(ctx, conn)
			} else if !hasWarned {
				hasWarned = true
				logger.Warn("kvorum: cannot reach the witness; a crash will not be noticed before the lease ends", "error", err)
			}
		}
	}()
	return w
}

// hold returns when the witness has closed the connection, or ctx has ended.
func (w *witness) hold(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	w.mu.Lock()
	w.conn = conn
	w.mu.Unlock()
	w.write()
	_, _ = io.Copy(io.Discard, conn)
}

// announce names a new registration. It waits only briefly for a witness that does not read.
func (w *witness) announce(clusterID string, id int32, epoch int64, lease time.Duration) {
	line := fmt.Sprintf("0 %d 1\n%d %d %d\n", PartitionFor(clusterID, math.MaxInt32), id, epoch, lease.Milliseconds())
	w.line.Store(&line)
	ctx, written := context.WithCancel(context.Background())
	go func() {
		defer written()
		w.write()
	}()
	sleep(ctx, witnessWriteWait)
}

// write ignores errors, because they mean that the connection has ended, which hold notices.
func (w *witness) write() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if line := w.line.Load(); line != nil && w.conn != nil {
		_, _ = io.WriteString(w.conn, *line)
	}
}

func (w *witness) close() {
	w.stop()
	<-w.stopped
}
