package kvorum.client;

import com.google.protobuf.ByteString;
import io.grpc.Status.Code;
import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import kvorum.v1.Common.Position;
import kvorum.v1.Record.MetadataRecord;
import kvorum.v1.Stream.Commit;
import kvorum.v1.Stream.EntryRange;
import kvorum.v1.Stream.SubscribeRequest;

/** Turns the metadata stream into put and delete events for a key or a prefix. */
final class EntryEvents implements MetadataListener {
  private final EntryRange range;
  private final Consumer<EntryEvent> listener;
  private boolean hasStarted; // guarded by this
  private Throwable failure; // guarded by this

  // The last put of each existing entry. The watcher's thread only.
  private Map<String, EntryEvent> known = new TreeMap<>();
  private Map<String, EntryEvent> incoming;

  EntryEvents(EntryRange range, Consumer<EntryEvent> listener) {
    this.range = range;
    this.listener = listener;
  }

  /** Starts a watcher, and waits until its first snapshot has begun. */
  MetadataWatcher start(ControllerClient client) {
    var request = SubscribeRequest.newBuilder();
    request.getFilterBuilder().addKinds("entry").addEntries(range);
    var watcher = new MetadataWatcher(client, request.build(), this).start();
    try {
      synchronized (this) {
        if (Times.await(this, Times.after(client.timeout()), () -> hasStarted || failure != null)
            && hasStarted) {
          return watcher;
        }
        throw failure instanceof KvorumException refusal ? refusal : KvorumException.local(
            Code.UNAVAILABLE, "cannot start the watch: " + watcher.progress().lastError());
      }
    } catch (KvorumException e) {
      watcher.close();
      throw e;
    }
  }

  @Override
  public synchronized void onSnapshotBegin() {
    incoming = new TreeMap<>();
    hasStarted = true;
    notifyAll();
  }

  @Override
  public void onSnapshotRecords(List<MetadataRecord> records) {
    records.forEach(record -> eventOf(record).ifPresent(event -> incoming.put(event.key(), event)));
  }

  @Override
  public void onSnapshotEnd(Position position) {
    Map<String, EntryEvent> before = known;
    known = incoming;
    before.keySet().stream().filter(key -> !known.containsKey(key))
        .forEach(key -> deliver(deleteOf(key)));
    known.values().stream().filter(put -> !put.equals(before.get(put.key())))
        .forEach(this::deliver);
  }

  @Override
  public void onCommit(Commit commit) {
    commit.getRecordsList().forEach(record -> eventOf(record).ifPresent(event -> {
      known.compute(event.key(), (key, old) -> event.type() == EntryEvent.Type.PUT ? event : null);
      deliver(event);
    }));
  }

  @Override
  public synchronized void onFailure(Throwable cause) {
    failure = cause;
    notifyAll();
  }

  private void deliver(EntryEvent event) {
    try {
      listener.accept(event);
    } catch (RuntimeException e) {
      Worker.LOG.log(Level.ERROR, "the listener failed for the entry " + event.key(), e);
    }
  }

  private Optional<EntryEvent> eventOf(MetadataRecord record) {
    var put = record.getEntry();
    var removal = record.getRemoveEntry();
    if (record.hasEntry() && matches(put.getNamespace(), put.getKey())) {
      return Optional.of(
          new EntryEvent(EntryEvent.Type.PUT, put.getKey(), put.getValue(), put.getVersion()));
    }
    return record.hasRemoveEntry() && matches(removal.getNamespace(), removal.getKey())
        ? Optional.of(deleteOf(removal.getKey()))
        : Optional.empty();
  }

  // A controller of the first release ignores the range of the request.
  private boolean matches(String namespace, String key) {
    return namespace.equals(range.getNamespace())
        && (range.getExact() ? key.equals(range.getPrefix()) : key.startsWith(range.getPrefix()));
  }

  private static EntryEvent deleteOf(String key) {
    return new EntryEvent(EntryEvent.Type.DELETE, key, ByteString.EMPTY, 0);
  }
}
