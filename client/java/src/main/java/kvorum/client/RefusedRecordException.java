package kvorum.client;

/** A record is unknown to the cache, or does not fit what the cache has. */
public final class RefusedRecordException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final long offset;

  RefusedRecordException(long offset, String why) {
    super("cannot apply " + (offset < 0 ? "the snapshot" : "the record at " + offset) + ": "
        + KvorumException.oneLine(why));
    this.offset = offset;
  }

  /** Of the record; -1: it is in a snapshot. */
  public long offset() {
    return offset;
  }
}
