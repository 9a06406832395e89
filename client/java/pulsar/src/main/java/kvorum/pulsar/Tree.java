package kvorum.pulsar;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import kvorum.client.ClientSession;
import kvorum.client.ControllerClient;
import kvorum.client.Kvorum;
import kvorum.client.KvorumException;
import kvorum.client.Page;
import kvorum.client.PutOptions;
import kvorum.client.Range;
import kvorum.client.ScanOptions;
import kvorum.client.StoredEntry;
import kvorum.client.Transaction;
import kvorum.v1.EntryOuterClass.Entry;
import kvorum.v1.EntryOuterClass.EntryStats;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Metadata.CommitRequest;
import org.apache.pulsar.metadata.api.GetResult;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.MetadataStoreException.BadVersionException;
import org.apache.pulsar.metadata.api.MetadataStoreException.NotFoundException;
import org.apache.pulsar.metadata.api.Stat;

/**
 * Maps Pulsar's tree to entries, with blocking calls. A node's path is its key, its data is the
 * value, and its version is the number of writes minus one. A parent needs no entry, and then has
 * no data and version 0. Each instance serves one operation of Pulsar, and limits its time.
 */
final class Tree {
  /** As the version of a put, it requires a new node. A delete takes it for any version. */
  static final long NO_VERSION = -1;
  private static final long EXPIRY_POLL_MILLIS = 100;

  private final Connection connection;
  private final long endNanos;

  Tree(Connection connection) {
    this.connection = connection;
    endNanos = System.nanoTime() + connection.client.timeout().toNanos();
  }

  Optional<GetResult> get(String path) throws MetadataStoreException {
    Optional<Entry> entry = read(path);
    if (entry.isPresent()) {
      Stat stat = statOf(path, entry.get().getStats(), entry.get().getSessionId());
      return Optional.of(new GetResult(entry.get().getValue().toByteArray(), stat));
    }
    return isParent(path)
        ? Optional.of(new GetResult(new byte[0], new Stat(path, 0, 0, 0, false, false)))
        : Optional.empty();
  }

  List<String> children(String path) throws MetadataStoreException {
    String prefix = Paths.childPrefix(path);
    Page page = entries().scan(Range.prefix(prefix), new ScanOptions().delimiter("/").keysOnly());
    return Stream.concat(
            page.entries().stream().map(StoredEntry::key),
            page.prefixes().stream().map(folded -> folded.substring(0, folded.length() - 1)))
        .map(child -> child.substring(prefix.length()))
        .filter(name -> !name.isEmpty())
        .distinct().sorted().toList();
  }

  /** As in ZooKeeper, {@code isEphemeral} applies only if the put creates the node. */
  Stat put(String path, ByteString data, Optional<Long> version, boolean isEphemeral)
      throws MetadataStoreException, InterruptedException {
    if (version.equals(Optional.of(NO_VERSION))) {
      if (isParent(path)) {
        throw new BadVersionException(path + " already exists");
      }
      return create(path, data, isEphemeral);
    }
    while (true) {
      Optional<Entry> entry = read(path);
      boolean isUnwrittenParent = entry.isEmpty() && isParent(path);
      long current = entry.map(found -> found.getStats().getWriteCount() - 1)
          .orElse(isUnwrittenParent ? 0 : NO_VERSION);
      if (version.orElse(current) != current) {
        throw new BadVersionException(path + " has version " + current + ", not " + version.get());
      }
      try {
        if (entry.isPresent()) {
          return update(entry.get(), data, version.isPresent());
        }
        // The second write gives the parent version 1.
        return isUnwrittenParent ? write(path, data, Optional.of(NO_VERSION), "", 2)
            : create(path, data, isEphemeral);
      } catch (BadVersionException e) {
        timeLeft(); // another client has changed the node, so read it again
      }
    }
  }

  /** Creates a node whose path ends in a number that exceeds all earlier ones under its parent. */
  Stat createSequential(Sequences sequences, String prefix, ByteString data, boolean isEphemeral)
      throws MetadataStoreException, InterruptedException {
    long number = sequences.next(entries(), Paths.childPrefix(Paths.parent(prefix)));
    String path = prefix + String.format(Locale.ROOT, "%010d", number);
    try {
      return createEntry(path, data, isEphemeral);
    } catch (KvorumException e) {
      if (!isEphemeral || e.reason() != ErrorReason.LIMIT_EXCEEDED) {
        throw e;
      }
    }
    // Pulsar needs only the number of such a node, and a full session must not stop new ledgers.
    entries().put(path, data, new PutOptions().expectedVersion(0).ttl(connection.client.timeout()));
    return new Stat(path, 0, 0, 0, true, true);
  }

  /** Refuses a node with children, as ZooKeeper does. */
  void delete(String path, Optional<Long> version) throws MetadataStoreException {
    while (true) {
      Page children = firstChild(path);
      if (!children.entries().isEmpty() || path.equals(Paths.ROOT)) {
        throw new MetadataStoreException(path + " has children; delete them first");
      }
      Transaction delete = entries().transaction().requireUnchanged(children).delete(path);
      version.filter(expected -> expected != NO_VERSION)
          .ifPresent(expected -> delete.requireWrites(path, expected + 1));
      try {
        if (delete.commit().results().get(0).deletedCount() == 0) {
          throw new NotFoundException(path + " does not exist");
        }
        return;
      } catch (KvorumException e) {
        if (e.reason() != ErrorReason.INVALID_UPDATE_VERSION) {
          throw e;
        }
        String writes = e.details().get("write_count"); // absent if a child has appeared
        if (writes != null) {
          throw writes.equals("0") ? new NotFoundException(e) : new BadVersionException(e);
        }
      }
    }
  }

  private Optional<Entry> read(String path) throws MetadataStoreException {
    var request = GetEntryRequest.newBuilder().setNamespace(connection.namespace).setKey(path);
    try {
      return Optional.of(client().getEntry(request.build()).getEntry());
    } catch (KvorumException e) {
      if (e.reason() != ErrorReason.UNKNOWN_KEY) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private boolean isParent(String path) throws MetadataStoreException {
    return path.equals(Paths.ROOT) || !firstChild(path).entries().isEmpty();
  }

  private Page firstChild(String path) throws MetadataStoreException {
    var below = Range.prefix(Paths.childPrefix(path));
    return entries().scan(below, new ScanOptions().limit(1).keysOnly());
  }

  private Stat create(String path, ByteString data, boolean isEphemeral)
      throws MetadataStoreException, InterruptedException {
    if (read(Paths.parent(path)).filter(parent -> !parent.getSessionId().isEmpty()).isPresent()) {
      throw new MetadataStoreException("the parent of " + path + " is ephemeral");
    }
    return createEntry(path, data, isEphemeral);
  }

  private Stat createEntry(String path, ByteString data, boolean isEphemeral)
      throws MetadataStoreException, InterruptedException {
    if (!isEphemeral) {
      return write(path, data, Optional.of(NO_VERSION), "", 1);
    }
    while (true) {
      ClientSession session = connection.awaitSession(timeLeft());
      try {
        return write(path, data, Optional.of(NO_VERSION), session.id(), 1);
      } catch (KvorumException e) {
        if (e.reason() != ErrorReason.SESSION_EXPIRED) {
          throw e;
        }
        connection.noteExpired(session);
      }
    }
  }

  /** Keeps the node's owner. Throws BadVersionException if the node must be read again. */
  private Stat update(Entry entry, ByteString data, boolean isConditional)
      throws MetadataStoreException, InterruptedException {
    // Concurrent unconditional puts of a persistent node need not wait for each other.
    Optional<Long> version = isConditional || !entry.getSessionId().isEmpty()
        ? Optional.of(entry.getStats().getWriteCount() - 1) : Optional.empty();
    try {
      return write(entry.getKey(), data, version, entry.getSessionId(), 1);
    } catch (KvorumException e) {
      if (e.reason() != ErrorReason.SESSION_EXPIRED) {
        throw e;
      }
      Thread.sleep(EXPIRY_POLL_MILLIS); // the node is deleted with its session
      throw new BadVersionException(e);
    }
  }

  private Stat write(String key, ByteString data, Optional<Long> version, String sessionId,
      int times) throws MetadataStoreException {
    var request = CommitRequest.newBuilder();
    for (int i = 0; i < times; i++) {
      request.addOperationsBuilder().getPutEntryBuilder()
          .setNamespace(connection.namespace).setKey(key).setValue(data).setSessionId(sessionId);
    }
    version.ifPresent(expected -> request.addPreconditionsBuilder().getEntryWritesBuilder()
        .setNamespace(connection.namespace).setKey(key).setWriteCount(expected + 1));
    try {
      var written = client().commit(request.build()).getResults(times - 1).getPutEntry();
      return statOf(key, written.getStats(), sessionId);
    } catch (KvorumException e) {
      if (e.reason() == ErrorReason.INVALID_UPDATE_VERSION) {
        throw new BadVersionException(e);
      }
      throw e;
    }
  }

  private Stat statOf(String path, EntryStats stats, String sessionId) {
    return new Stat(path, stats.getWriteCount() - 1, stats.getCreatedMs(), stats.getModifiedMs(),
        !sessionId.isEmpty(), connection.hasSession(sessionId));
  }

  private Duration timeLeft() throws MetadataStoreException {
    long nanos = endNanos - System.nanoTime();
    if (nanos <= 0) {
      throw new MetadataStoreException("the operation has timed out");
    }
    return Duration.ofNanos(nanos);
  }

  private ControllerClient client() throws MetadataStoreException {
    return connection.client.withTimeout(timeLeft());
  }

  private Kvorum entries() throws MetadataStoreException {
    return Kvorum.using(client()).inNamespace(connection.namespace);
  }
}
