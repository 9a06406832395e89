package kvorum.client;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Decides whether the gets, or the writes, for one endpoint are batched. Thread-safe. */
final class BatchGate {
  private static final int MIN_OVERLAPPING_CALLS = 4;
  /** The calls of a batch end together, so batching continues for this time after an overlap. */
  private static final long OVERLAP_MEMORY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long REFUSAL_MEMORY_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final AtomicInteger callCount = new AtomicInteger();
  private volatile long busyUntil = System.nanoTime();
  private volatile long refusedUntil = System.nanoTime();

  /** Counts a call until {@link #leave}, and returns true if it should be batched. */
  boolean enter() {
    long now = System.nanoTime();
    if (callCount.incrementAndGet() >= MIN_OVERLAPPING_CALLS) {
      busyUntil = now + OVERLAP_MEMORY_NANOS;
    }
    return now - busyUntil < 0 && now - refusedUntil >= 0;
  }

  void leave() {
    callCount.decrementAndGet();
  }

  void noteRefusal() {
    refusedUntil = System.nanoTime() + REFUSAL_MEMORY_NANOS;
  }
}
