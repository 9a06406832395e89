package kvorum

import (
	"log/slog"
	"sync"
	"time"
)

const (
	quietOutage     = 2 * time.Second // a normal failover is not worth a warning
	warningInterval = time.Minute
)

// outageLog warns about an operation that keeps failing.
type outageLog struct {
	logger    *slog.Logger
	operation string

	mu          sync.Mutex
	nextWarning time.Time // zero while the operation works
}

func newOutageLog(logger *slog.Logger, operation string, attributes ...any) *outageLog {
	return &outageLog{logger: logger.With(attributes...), operation: operation}
}

// note records the result of an attempt, which is nil for a success.
func (o *outageLog) note(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch now := time.Now(); {
	case err == nil:
		o.nextWarning = time.Time{}
	case o.nextWarning.IsZero():
		o.nextWarning = now.Add(quietOutage)
	case now.After(o.nextWarning):
		o.nextWarning = now.Add(warningInterval)
		o.logger.Warn("kvorum: cannot "+o.operation, "error", err)
	}
}
