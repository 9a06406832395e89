package kvorum.client;

/** Thrown if a record is unknown to the cache or inconsistent with its contents. */
public final class RefusedRecordException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final long offset;

  RefusedRecordException(long offset, String why) {
    super("cannot apply " + (offset < 0 ? "the snapshot" : "the record at " + offset) + ": "
        + KvorumException.oneLine(why));
    this.offset = offset;
  }

  /** Returns the offset of the record, or -1 if it is part of a snapshot. */
  public long offset() {
    return offset;
  }
}
