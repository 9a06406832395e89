package kvorum.client;

import com.google.protobuf.ByteString;
import io.grpc.Status.Code;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import kvorum.v1.Common.Position;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Record.MetadataRecord;
import kvorum.v1.Stream.Commit;
import kvorum.v1.Stream.EntryRange;
import kvorum.v1.Stream.Reset;
import kvorum.v1.Stream.SubscribeRequest;

/** Turns the metadata stream into batches of events for a key or a prefix. */
final class EntryBatches implements MetadataListener {
  private final EntryRange range;
  private final Position since; // null if the watch begins with a snapshot
  private final boolean reportsProgress;
  private final Consumer<Batch> listener;
  private BooleanSupplier isUnconfirmed = () -> false; // set before the watcher starts
  private boolean hasStarted; // guarded by this
  private Throwable failure; // guarded by this
  private Map<ByteString, Batch.Event> snapshot; // by key; the watcher's thread only

  EntryBatches(EntryRange range, WatchOptions options, Consumer<Batch> listener) {
    this.range = range;
    this.since = options.since;
    this.reportsProgress = options.reportsProgress;
    this.listener = listener;
  }

  /** Starts a watcher. Without a position, it waits until the first snapshot has begun. */
  MetadataWatcher start(ControllerClient client) {
    var request = SubscribeRequest.newBuilder().setSkipEmptyCommits(true);
    request.getFilterBuilder().addKinds("entry").addEntries(range);
    if (since != null) {
      request.setResumeFrom(since).setResumeAnyFilter(true);
    }
    var watcher = new MetadataWatcher(client, request.build(), this);
    isUnconfirmed = watcher::isUnconfirmed;
    watcher.start();
    if (since != null) {
      return watcher;
    }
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
  public void onReset(Reset reset) {
    if (since != null) {
      throw cannotContinue(reset);
    }
  }

  @Override
  public synchronized void onSnapshotBegin() {
    if (since != null) {
      throw cannotContinue(Reset.newBuilder().setMessage("a snapshot was sent").build());
    }
    snapshot = new TreeMap<>(ByteString.unsignedLexicographicalComparator());
    hasStarted = true;
    notifyAll();
  }

  @Override
  public void onSnapshotRecords(List<MetadataRecord> records) {
    for (MetadataRecord record : records) {
      if (record.hasEntry()) {
        snapshot.put(record.getEntry().getKeyBytes(), putOf(record));
      }
    }
  }

  @Override
  public void onSnapshotEnd(Position position) {
    var batch =
        new Batch(List.copyOf(snapshot.values()), position, true, isUnconfirmed.getAsBoolean());
    snapshot = null;
    listener.accept(batch);
  }

  @Override
  public void onCommit(Commit commit) {
    List<Batch.Event> events = new ArrayList<>();
    for (int i = 0; i < commit.getRecordsCount(); i++) {
      MetadataRecord record = commit.getRecords(i);
      var removal = record.getRemoveEntry();
      if (record.hasEntry()) {
        events.add(putOf(record));
      } else if (record.hasRemoveEntry()) {
        long version = commit.getOffsetsCount() == 0 ? commit.getFrom() + i : commit.getOffsets(i);
        events.add(new Batch.Event(
            EntryEvent.Type.DELETE, StoredEntry.deleted(removal.getKey(), version)));
      }
    }
    if (!events.isEmpty() || reportsProgress) {
      listener.accept(new Batch(List.copyOf(events), commit.getTo(), false));
    }
  }

  @Override
  public synchronized void onFailure(Throwable cause) {
    failure = cause;
    notifyAll();
  }

  private static Batch.Event putOf(MetadataRecord record) {
    return new Batch.Event(EntryEvent.Type.PUT, StoredEntry.of(record.getEntry()));
  }

  private static KvorumException cannotContinue(Reset reset) {
    String message = "the watch cannot continue from its position (" + reset.getMessage()
        + "); read the entries again";
    return switch (reset.getReason()) {
      case REASON_GENERATION ->
          KvorumException.local(Code.FAILED_PRECONDITION, ErrorReason.GENERATION_MISMATCH, message);
      case REASON_DIVERGED ->
          KvorumException.local(Code.OUT_OF_RANGE, ErrorReason.POSITION_DISCARDED, message);
      default ->
          KvorumException.local(Code.OUT_OF_RANGE, ErrorReason.POSITION_OUT_OF_RANGE, message);
    };
  }
}
