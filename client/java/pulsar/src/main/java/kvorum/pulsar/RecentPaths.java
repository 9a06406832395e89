package kvorum.pulsar;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/** A set of paths, each of which is dropped some time after it was last added. Thread-safe. */
final class RecentPaths {
  private final long lifeNanos;
  private final Map<String, Long> addedAt = new LinkedHashMap<>(); // oldest first

  RecentPaths(Duration life) {
    lifeNanos = life.toNanos();
  }

  synchronized void add(String path) {
    dropExpired();
    addedAt.remove(path);
    addedAt.put(path, System.nanoTime());
  }

  /** Returns true if the set had the path. */
  synchronized boolean remove(String path) {
    dropExpired();
    return addedAt.remove(path) != null;
  }

  private void dropExpired() {
    long now = System.nanoTime();
    for (var times = addedAt.values().iterator(); times.hasNext(); times.remove()) {
      if (now - times.next() < lifeNanos) {
        return;
      }
    }
  }
}
