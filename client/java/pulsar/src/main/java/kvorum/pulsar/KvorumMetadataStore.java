package kvorum.pulsar;

import com.google.protobuf.ByteString;
import io.opentelemetry.api.OpenTelemetry;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import kvorum.client.Batch;
import kvorum.client.EntryEvent;
import org.apache.pulsar.metadata.api.GetResult;
import org.apache.pulsar.metadata.api.MetadataEventSynchronizer;
import org.apache.pulsar.metadata.api.MetadataNodeSizeStats;
import org.apache.pulsar.metadata.api.MetadataStoreException.NotFoundException;
import org.apache.pulsar.metadata.api.Notification;
import org.apache.pulsar.metadata.api.NotificationType;
import org.apache.pulsar.metadata.api.OptionsHelper;
import org.apache.pulsar.metadata.api.Stat;
import org.apache.pulsar.metadata.api.extended.CreateOption;
import org.apache.pulsar.metadata.impl.AbstractMetadataStore;

/**
 * Pulsar's metadata store in one namespace. The base class has the caches. Its constructor and its
 * abstract methods depend on the release, so this class has all variants. Thread-safe.
 */
public final class KvorumMetadataStore extends AbstractMetadataStore {
  private final Operations operations = new Operations();
  /** The paths that may be in the base class's cache of exists(), which keeps them for 10 min. */
  private final RecentPaths checkedPaths = new RecentPaths(Duration.ofMinutes(15));
  /** ZooKeeper keeps an empty parent for up to a minute, and Pulsar relies on deleting it. */
  private final RecentPaths emptiedParents = new RecentPaths(Duration.ofMinutes(1));
  private final BookieRegistrations bookies = new BookieRegistrations();
  private volatile Optional<MetadataEventSynchronizer> synchronizer;
  // Set once, by start.
  private Connection connection;
  private Sequences sequences;

  KvorumMetadataStore(String name, OpenTelemetry telemetry) {
    super(name, telemetry);
  }

  KvorumMetadataStore(String name, OpenTelemetry telemetry, MetadataNodeSizeStats stats) {
    super(name, telemetry, stats);
  }

  KvorumMetadataStore(
      String name, OpenTelemetry telemetry, MetadataNodeSizeStats stats, int threadCount) {
    super(name, telemetry, stats, threadCount);
  }

  void start(Connection opened, Sequences numbers, MetadataEventSynchronizer firstSynchronizer) {
    connection = opened;
    sequences = numbers;
    updateMetadataEventSynchronizer(firstSynchronizer);
    connection.start(this::notifyOf, this::receivedSessionEvent);
  }

  // The abstract methods of Pulsar 4.

  protected CompletableFuture<Optional<GetResult>> storeGet(String path) {
    var tree = new Tree(connection);
    return operations.read(path, () -> tree.get(path));
  }

  protected CompletableFuture<Boolean> existsFromStore(String path) {
    var tree = new Tree(connection);
    checkedPaths.add(path);
    return operations.read(path, () -> tree.get(path).isPresent());
  }

  public CompletableFuture<List<String>> getChildrenFromStore(String path) {
    var tree = new Tree(connection);
    return operations.read(path, () -> tree.children(path));
  }

  protected CompletableFuture<Stat> storePut(
      String path, byte[] data, Optional<Long> version, EnumSet<CreateOption> options) {
    return putNode(path, data, version, options.contains(CreateOption.Ephemeral),
        options.contains(CreateOption.Sequential));
  }

  protected CompletableFuture<Void> storeDelete(String path, Optional<Long> version) {
    var tree = new Tree(connection);
    return operations.delete(path, () -> {
      try {
        tree.delete(path, version);
        emptiedParents.remove(path);
      } catch (NotFoundException e) {
        if (version.orElse(0L) > 0 || !emptiedParents.remove(path)) {
          throw e;
        }
      }
      emptiedParents.add(Paths.parent(path));
      invalidateAncestors(path);
      return null;
    });
  }

  // Those of Pulsar 5. Its other options are hints, or are handled by the base class.

  protected CompletableFuture<Optional<GetResult>> storeGet(String path, Set<?> options) {
    return storeGet(path);
  }

  protected CompletableFuture<Boolean> existsFromStore(String path, Set<?> options) {
    return existsFromStore(path);
  }

  public CompletableFuture<List<String>> getChildrenFromStore(String path, Set<?> options) {
    return getChildrenFromStore(path);
  }

  protected CompletableFuture<Stat> storePut(
      String path, byte[] data, Optional<Long> version, Set<?> options) {
    return putNode(path, data, version, OptionsHelper.isEphemeral(options),
        OptionsHelper.isSequential(options));
  }

  protected CompletableFuture<Void> storeDelete(
      String path, Optional<Long> version, Set<?> options) {
    return storeDelete(path, version);
  }

  public Optional<MetadataEventSynchronizer> getMetadataEventSynchronizer() {
    return synchronizer;
  }

  public void updateMetadataEventSynchronizer(MetadataEventSynchronizer next) {
    synchronizer = Optional.ofNullable(next);
    registerSyncListener(synchronizer);
  }

  @Override
  public void close() throws Exception {
    if (isClosed.compareAndSet(false, true)) {
      operations.close();
      try {
        connection.close();
      } finally {
        super.close();
      }
    }
  }

  private CompletableFuture<Stat> putNode(
      String path, byte[] data, Optional<Long> version, boolean isEphemeral, boolean isSequential) {
    var tree = new Tree(connection);
    ByteString value = data == null ? ByteString.EMPTY : ByteString.copyFrom(data);
    if (isSequential) {
      return operations.run(
          path, () -> noteWritten(tree.createSequential(sequences, path, value, isEphemeral)));
    }
    boolean registersBookie = isEphemeral && version.equals(Optional.of(Tree.NO_VERSION))
        && BookieRegistrations.isAt(path);
    return operations.put(path, List.of(value, version, isEphemeral), () -> {
      if (!registersBookie) {
        return noteWritten(tree.put(path, value, version, isEphemeral));
      }
      bookies.awaitVacancy(connection, path, value);
      return noteWritten(new Tree(connection).put(path, value, version, true));
    });
  }

  private Stat noteWritten(Stat stat) {
    if (stat.isFirstVersion()) {
      invalidateAncestors(stat.getPath());
    }
    return stat;
  }

  private void notifyOf(Batch batch) {
    for (Batch.Event event : batch.events()) {
      String path = event.entry().key();
      NotificationType type = event.type() == EntryEvent.Type.DELETE ? NotificationType.Deleted
          : event.entry().writeCount() == 1 ? NotificationType.Created : NotificationType.Modified;
      if (type == NotificationType.Modified) {
        receivedNotification(new Notification(type, path));
      } else {
        invalidateAncestors(path);
        var delivered = receivedNotification(new Notification(type, path));
        if (type == NotificationType.Deleted) {
          delivered.thenRun(() -> bookies.noteDeleted(path));
        }
        notifyParentChildrenChanged(path);
      }
    }
  }

  /**
   * A parent needs no entry, so a new or deleted node can change the children and the existence of
   * every ancestor. The base class invalidates only the parent's list, and never the root's.
   */
  private void invalidateAncestors(String path) {
    for (String above : Paths.ancestors(path)) {
      invalidateCaches(above);
      if (checkedPaths.remove(above)) {
        // This reaches only the caches, and not the listeners.
        accept(new Notification(NotificationType.Created, above));
      }
    }
  }
}
