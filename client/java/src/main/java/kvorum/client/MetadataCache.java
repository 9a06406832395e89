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
  private volatile Throwable failure; // that stopped the watcher
  private SnapshotBuilder incoming; // the watcher's thread only

  /**
   * Returns the current state. Takes no lock and copies nothing.
   *
   * @throws IllegalStateException if the watcher has failed, because the state is then out of date
   */
  public MetadataSnapshot snapshot() {
    Throwable cause = failure;
    if (cause != null) {
      throw new IllegalStateException("the cache is no longer updated: " + cause, cause);
    }
    return current;
  }

  /**
   * Calls {@code listener} on the watcher's thread after each snapshot and each commit. If it
   * throws, the watcher fails, so that no later commit is applied on top of a skipped one.
   */
  public void addListener(Consumer<MetadataChanges> listener) {
    listeners.add(listener);
  }

  /**
   * Waits until the cache has everything below {@code position}. Returns false after {@code
   * timeout}, or at once if the watcher has failed before it reached the position.
   */
  public boolean awaitPosition(Position position, Duration timeout) {
    Times.await(this, Times.after(timeout),
        () -> failure != null || Positions.covers(current.position(), position));
    return Positions.covers(current.position(), position);
  }

  /**
   * Returns true if this copy, which must be unfiltered, matches a controller's metadata. Only a
   * software or memory fault makes them differ, so once an hour is enough. Do not call it on the
   * watcher's thread.
   *
   * @throws KvorumException DEADLINE_EXCEEDED if the copy lags, or ABORTED if it was reloaded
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

  @Override
  public synchronized void onFailure(Throwable cause) {
    failure = cause;
    notifyAll();
  }

  private void publish(MetadataChanges changes) {
    incoming = null;
    synchronized (this) {
      current = changes.snapshot();
      failure = null; // a new watcher may have taken over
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
