package kvorum.client;

import com.google.protobuf.ByteString;
import java.lang.System.Logger.Level;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Turns batches into single events, and a snapshot into its difference from the known entries. Used
 * by the watcher's thread only.
 */
final class EntryEvents implements Consumer<Batch> {
  private final Consumer<EntryEvent> listener;
  private Map<String, EntryEvent> known = new TreeMap<>(); // the last put of each existing entry

  EntryEvents(Consumer<EntryEvent> listener) {
    this.listener = listener;
  }

  @Override
  public void accept(Batch batch) {
    if (batch.isSnapshot()) {
      replaceAll(batch);
      return;
    }
    for (Batch.Event change : batch.events()) {
      boolean isPut = change.type() == EntryEvent.Type.PUT;
      EntryEvent event = isPut ? putOf(change.entry()) : deleteOf(change.entry().key());
      known.compute(event.key(), (key, old) -> isPut ? event : null);
      deliver(event);
    }
  }

  private void replaceAll(Batch snapshot) {
    Map<String, EntryEvent> before = known;
    known = new TreeMap<>();
    snapshot.events().forEach(put -> known.put(put.entry().key(), putOf(put.entry())));
    before.keySet().stream().filter(key -> !known.containsKey(key))
        .forEach(key -> deliver(deleteOf(key)));
    known.values().stream().filter(put -> !put.equals(before.get(put.key())))
        .forEach(this::deliver);
  }

  private void deliver(EntryEvent event) {
    try {
      listener.accept(event);
    } catch (RuntimeException e) {
      Worker.LOG.log(Level.ERROR, "the listener failed for the entry " + event.key(), e);
    }
  }

  private static EntryEvent putOf(StoredEntry entry) {
    return new EntryEvent(EntryEvent.Type.PUT, entry.key(), entry.value(), entry.version());
  }

  private static EntryEvent deleteOf(String key) {
    return new EntryEvent(EntryEvent.Type.DELETE, key, ByteString.EMPTY, 0);
  }
}
