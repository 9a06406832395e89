package kvorum.client;

import java.util.Objects;
import kvorum.v1.Common.Position;

/** Selects the entries and the start of {@link Kvorum#watchBatches}. Not thread-safe. */
public final class WatchOptions {
  final String prefix;
  final boolean isExact;
  Position since; // null if the watch begins with a snapshot
  boolean reportsProgress;

  private WatchOptions(String prefix, boolean isExact) {
    this.prefix = prefix;
    this.isExact = isExact;
  }

  public static WatchOptions prefix(String prefix) {
    return new WatchOptions(prefix, false);
  }

  public static WatchOptions key(String key) {
    return new WatchOptions(key, true);
  }

  /** Begins with the first change after the position of a read, a commit or a batch. */
  public WatchOptions since(Position position) {
    since = Objects.requireNonNull(position);
    return this;
  }

  /**
   * Also reports empty batches, about once a second while other keys change. A cache that stores
   * their positions can resume although its own keys are rarely written.
   */
  public WatchOptions withProgress() {
    reportsProgress = true;
    return this;
  }
}
