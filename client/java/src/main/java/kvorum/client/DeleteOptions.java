package kvorum.client;

/**
 * The conditions of a delete. If one does not hold, the delete fails with INVALID_UPDATE_VERSION.
 * Not thread-safe.
 */
public final class DeleteOptions {
  // Each is null if it is not set.
  Long expectedVersion;
  Long expectedWrites;

  /** Requires this version if the entry exists. */
  public DeleteOptions expectedVersion(long version) {
    expectedVersion = version;
    return this;
  }

  /** Requires this {@link StoredEntry#writeCount}. */
  public DeleteOptions expectedWrites(long count) {
    expectedWrites = count;
    return this;
  }
}
