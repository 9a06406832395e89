package kvorum

import (
	"context"
	"math/rand/v2"
	"time"
)

// expiryCheckInterval limits each wait for an expiry, because timers stop while the machine sleeps.
const expiryCheckInterval = 200 * time.Millisecond

// trusted returns the part of a lease or TTL that allows for clocks with different rates.
func trusted(lease time.Duration) time.Duration { return lease / 10 * 9 }

// age returns the time since start, including the machine's sleep, which only the wall clock counts
// on every system. Setting that clock forward ends a lease early, which is safe.
func age(start time.Time) time.Duration { return ageAt(start, time.Now()) }

func ageAt(start, now time.Time) time.Duration { return max(now.Sub(start), now.Round(0).Sub(start)) }

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err() == nil
}

// retryPause returns an exponential backoff with jitter.
func retryPause(failures int, longest time.Duration) time.Duration {
	half := min(4*time.Millisecond<<min(failures, 10), longest) / 2
	return half + rand.N(half)
}

// wakeup merges notifications that arrive before its reader does. It needs a capacity of 1.
type wakeup chan struct{}

func (w wakeup) notify() {
	select {
	case w <- struct{}{}:
	default:
	}
}
