package kvorum.client;

import io.grpc.Deadline;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import kvorum.v1.Common.Position;
import kvorum.v1.Maintenance.DigestMetadataRequest;
import kvorum.v1.Maintenance.DigestMetadataResponse;
import kvorum.v1.Record.MetadataRecord;
import kvorum.v1.Stream.Commit;

/**
 * A copy of the metadata that one watcher keeps current. Readers see whole commits only, and the
 * old state until a new snapshot is complete. Owned by the application; any thread may read.
 */
public final class MetadataCache implements MetadataListener {
  private static final int KEPT_DIGESTS = 4096;

  private final List<Consumer<MetadataChanges>> listeners = new CopyOnWriteArrayList<>();
  private final TreeMap<Long, Long> digests = new TreeMap<>(); // by offset; guarded by this
  private volatile MetadataSnapshot current = new MetadataSnapshot();
  private SnapshotBuilder incoming; // the watcher's thread only

  /** Takes no lock and copies nothing. */
  public MetadataSnapshot snapshot() {
    return current;
  }

  /** {@code listener} is called on the watcher's thread after each snapshot and each commit. */
  public void addListener(Consumer<MetadataChanges> listener) {
    listeners.add(listener);
  }

  /** Waits until the cache has everything below {@code position}; false after {@code timeout}. */
  public boolean awaitPosition(Position position, Duration timeout) {
    return Times.await(
        this, Times.after(timeout), () -> Positions.covers(current.position(), position));
  }

  /**
   * Whether this copy, which must be unfiltered, has what a controller has. Only a fault of a
   * program or of memory makes it wrong, so once an hour is often. Not on the watcher's thread.
   *
   * @throws KvorumException DEADLINE_EXCEEDED if the copy lags; ABORTED if it began anew meanwhile
   */
  public boolean checkCopy(ControllerClient client, int brokerId, Duration timeout) {
    Deadline deadline = Times.after(timeout);
    DigestMetadataResponse theirs = client.withTimeout(timeout)
        .digestMetadata(DigestMetadataRequest.newBuilder().setBrokerId(brokerId).build());
    synchronized (this) {
      if (!awaitPosition(theirs.getPosition(), Times.left(deadline))) {
        throw KvorumException.local(
            Code.DEADLINE_EXCEEDED, "the copy is not where the controller was");
      }
      Map.Entry<Long, Long> own = digests.floorEntry(theirs.getPosition().getOffset());
      if (own == null) {
        throw KvorumException.local(Code.ABORTED, "the copy began anew meanwhile; check again");
      }
      return own.getValue() == theirs.getDigest();
    }
  }

  @Override
  public void onSnapshotBegin() {
    incoming = new SnapshotBuilder(new MetadataSnapshot());
  }

  @Override
  public void onSnapshotRecords(List<MetadataRecord> records) {
    incoming.addChunk(records);
  }

  @Override
  public void onSnapshotEnd(Position position) {
    publish(incoming.endSnapshot(position));
  }

  @Override
  public void onCommit(Commit commit) {
    publish(new SnapshotBuilder(current).applyCommit(commit));
  }

  private void publish(MetadataChanges changes) {
    incoming = null;
    synchronized (this) {
      current = changes.snapshot();
      if (changes.everything()) {
        digests.clear();
      } else if (digests.size() == KEPT_DIGESTS) {
        digests.pollFirstEntry();
      }
      digests.put(current.position().getOffset(), current.digest());
      notifyAll();
    }
    listeners.forEach(listener -> listener.accept(changes));
  }
}
