package kvorum.client;

import java.util.List;
import kvorum.v1.Common.Position;
import kvorum.v1.Record.MetadataRecord;
import kvorum.v1.Stream.Bookmark;
import kvorum.v1.Stream.Commit;
import kvorum.v1.Stream.Reset;

/**
 * Receives the metadata in order, on the watcher's thread. An exception from any method stops the
 * watcher permanently.
 */
public interface MetadataListener {
  /** Called if the listener's state is not a prefix of the log. A snapshot follows. */
  default void onReset(Reset reset) {}

  /** Called when a snapshot begins. Discard the records of any incomplete earlier snapshot. */
  default void onSnapshotBegin() {}

  default void onSnapshotRecords(List<MetadataRecord> records) {}

  /** The records since {@link #onSnapshotBegin} replace everything. */
  default void onSnapshotEnd(Position position) {}

  /** Receives one complete commit, which must be applied atomically. */
  void onCommit(Commit commit);

  /** Everything below the bookmark's position has been delivered. */
  default void onBookmark(Bookmark bookmark) {}

  /** The watcher has stopped permanently because of {@code cause}. No other call follows. */
  default void onFailure(Throwable cause) {}
}
