package kvorum.client;

import java.time.Duration;

/**
 * The time to live and the conditions of a put. If a condition does not hold, the put fails with
 * INVALID_UPDATE_VERSION. Not thread-safe.
 */
public final class PutOptions {
  // Each is null if it is not set.
  Duration ttl;
  Long expectedVersion;
  Long expectedWrites;

  boolean keepsOwner;
  boolean keepsValue;

  /**
   * Deletes the entry after at least this time, which does not pass while there is no leader. A
   * later put replaces or clears it.
   */
  public PutOptions ttl(Duration time) {
    ttl = time;
    return this;
  }

  /**
   * Keeps the entry's session, broker or remaining time to live. The put fails with UNKNOWN_KEY if
   * there is no entry.
   */
  public PutOptions keepOwner() {
    keepsOwner = true;
    return this;
  }

  /** Likewise keeps the value, for example to extend the time to live. Pass an empty one. */
  public PutOptions keepValue() {
    keepsValue = true;
    return this;
  }

  /** Requires this version, or for 0 that the key does not exist. */
  public PutOptions expectedVersion(long version) {
    expectedVersion = version;
    return this;
  }

  /**
   * Requires this {@link StoredEntry#writeCount}, or for 0 that the key does not exist.
   */
  public PutOptions expectedWrites(long count) {
    expectedWrites = count;
    return this;
  }
}
