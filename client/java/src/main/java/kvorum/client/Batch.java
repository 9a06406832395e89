package kvorum.client;

import java.util.List;
import kvorum.v1.Common.Position;

/**
 * The changes that one commit made to the watched entries, or a snapshot of them.
 *
 * @param position includes the events; a later watch can begin there
 * @param isSnapshot true if the events are puts of all entries, sorted by key, which replace the
 *     reader's state; only a snapshot can be empty
 * @param mayBeStale true if no leader has confirmed this snapshot, so that it can lack the writes
 *     of other clients
 */
public record Batch(List<Event> events, Position position, boolean isSnapshot, boolean mayBeStale) {
  /** Creates a batch that is not stale. */
  public Batch(List<Event> events, Position position, boolean isSnapshot) {
    this(events, position, isSnapshot, false);
  }

  /** A change. A deleted entry has only its key and the version of the delete. */
  public record Event(EntryEvent.Type type, StoredEntry entry) {}
}
