package kvorum.client;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;

/** Exponential backoff with jitter, so that the clients of a failed leader do not retry in step. */
final class Backoff {
  private final long initialMs;
  private final long maxMs;
  private long stepMs;

  Backoff(long initialMs, long maxMs) {
    this.initialMs = initialMs;
    this.maxMs = maxMs;
    reset();
  }

  Duration next() {
    long pauseMs = ThreadLocalRandom.current().nextLong(stepMs / 2, stepMs + 1);
    stepMs = Math.min(maxMs, stepMs * 2);
    return Duration.ofMillis(pauseMs);
  }

  void reset() {
    stepMs = initialMs;
  }
}
