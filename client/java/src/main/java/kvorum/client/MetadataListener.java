package kvorum.client;

import java.util.List;
import kvorum.v1.Common.Position;
import kvorum.v1.Record.MetadataRecord;
import kvorum.v1.Stream.Bookmark;
import kvorum.v1.Stream.Commit;
import kvorum.v1.Stream.Reset;

/**
 * Receives the metadata in order, on the watcher's thread. An exception from any method stops the
 * watcher for good.
 */
public interface MetadataListener {
  /** What the listener has is no prefix of the log. A snapshot follows. */
  default void onReset(Reset reset) {}

  /** Discards the records of a snapshot that was begun before and did not end. */
  default void onSnapshotBegin() {}

  default void onSnapshotRecords(List<MetadataRecord> records) {}

  /** The records since {@link #onSnapshotBegin} replace everything. */
  default void onSnapshotEnd(Position position) {}

  /** One commit, its parts put together, to be applied whole. */
  void onCommit(Commit commit);

  /** Everything below the bookmark's position has been delivered. */
  default void onBookmark(Bookmark bookmark) {}

  /** The watcher has stopped permanently because of {@code cause}. No other call follows. */
  default void onFailure(Throwable cause) {}
}
