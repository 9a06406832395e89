package kvorum.pulsar;

import com.google.protobuf.ByteString;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import kvorum.client.Batch;
import kvorum.client.EntryEvent;
import org.apache.pulsar.metadata.api.GetResult;
import org.apache.pulsar.metadata.api.MetadataEventSynchronizer;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.Notification;
import org.apache.pulsar.metadata.api.NotificationType;
import org.apache.pulsar.metadata.api.Stat;
import org.apache.pulsar.metadata.api.extended.CreateOption;
import org.apache.pulsar.metadata.impl.AbstractMetadataStore;

/** Pulsar's metadata store in one namespace. The base class has the caches. Thread-safe. */
public final class KvorumMetadataStore extends AbstractMetadataStore {
  private final Connection connection;
  private final Operations operations = new Operations(executor);
  private volatile Optional<MetadataEventSynchronizer> synchronizer;

  KvorumMetadataStore(Connection connection, MetadataStoreConfig config) {
    super(config.getMetadataStoreName(), config.getOpenTelemetry(), config.getNodeSizeStats());
    this.connection = connection;
    updateMetadataEventSynchronizer(config.getSynchronizer());
    connection.start(this::notifyOf, this::receivedSessionEvent);
  }

  @Override
  protected CompletableFuture<Optional<GetResult>> storeGet(String path) {
    var tree = new Tree(connection);
    return operations.read(path, () -> tree.get(path));
  }

  @Override
  protected CompletableFuture<Boolean> existsFromStore(String path) {
    var tree = new Tree(connection);
    return operations.read(path, () -> tree.get(path).isPresent());
  }

  @Override
  public CompletableFuture<List<String>> getChildrenFromStore(String path) {
    var tree = new Tree(connection);
    return operations.run(() -> tree.children(path));
  }

  @Override
  protected CompletableFuture<Stat> storePut(
      String path, byte[] data, Optional<Long> version, EnumSet<CreateOption> options) {
    var tree = new Tree(connection);
    ByteString value = data == null ? ByteString.EMPTY : ByteString.copyFrom(data);
    boolean isSequential = options.contains(CreateOption.Sequential);
    boolean isEphemeral = options.contains(CreateOption.Ephemeral);
    Callable<Stat> put = () -> {
      String key = isSequential ? tree.nextInSequence(path) : path;
      Stat stat = tree.put(key, value, version, isEphemeral);
      if (stat.isFirstVersion()) {
        invalidateAncestors(key);
      }
      return stat;
    };
    return isSequential ? operations.run(put)
        : operations.put(path, List.of(value, version, isEphemeral), put);
  }

  @Override
  protected CompletableFuture<Void> storeDelete(String path, Optional<Long> version) {
    var tree = new Tree(connection);
    return operations.delete(path, () -> {
      tree.delete(path, version);
      invalidateAncestors(path);
      return null;
    });
  }

  @Override
  public Optional<MetadataEventSynchronizer> getMetadataEventSynchronizer() {
    return synchronizer;
  }

  @Override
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

  private void notifyOf(Batch batch) {
    for (Batch.Event event : batch.events()) {
      String path = event.entry().key();
      NotificationType type = event.type() == EntryEvent.Type.DELETE ? NotificationType.Deleted
          : event.entry().writeCount() == 1 ? NotificationType.Created : NotificationType.Modified;
      if (type == NotificationType.Modified) {
        receivedNotification(new Notification(type, path));
      } else {
        invalidateAncestors(path);
        receivedNotification(new Notification(type, path));
        notifyParentChildrenChanged(path);
      }
    }
  }

  /**
   * A parent needs no entry, so a new or deleted node can change the children of every ancestor.
   * The base class invalidates only the parent's list, and never the root's.
   */
  private void invalidateAncestors(String path) {
    for (String above = parent(path); above != null; above = parent(above)) {
      invalidateCaches(above);
    }
    invalidateCaches("/");
  }
}
