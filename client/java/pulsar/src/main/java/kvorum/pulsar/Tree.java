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
 * value, and its version is the number of writes minus one. A parent needs no entry. Each instance
 * serves one operation of Pulsar, and limits its time.
 */
final class Tree {
  /** Counters are outside the tree, so that they are not listed and never restart. */
  private static final String COUNTER_PREFIX = "sequence:";

  private final Connection connection;
  private final long endNanos;

  Tree(Connection connection) {
    this.connection = connection;
    endNanos = System.nanoTime() + connection.client.timeout().toNanos();
  }

  Optional<GetResult> get(String path) throws MetadataStoreException {
    var request = GetEntryRequest.newBuilder().setNamespace(connection.namespace).setKey(path);
    try {
      Entry entry = client().getEntry(request.build()).getEntry();
      return Optional.of(new GetResult(
          entry.getValue().toByteArray(), statOf(path, entry.getStats(), entry.getSessionId())));
    } catch (KvorumException e) {
      if (e.reason() != ErrorReason.UNKNOWN_KEY) {
        throw e;
      }
      return Optional.empty();
    }
  }

  List<String> children(String path) throws MetadataStoreException {
    String prefix = childPrefix(path);
    Page page = entries().scan(Range.prefix(prefix), new ScanOptions().delimiter("/").keysOnly());
    return Stream.concat(
            page.entries().stream().map(StoredEntry::key),
            page.prefixes().stream().map(folded -> folded.substring(0, folded.length() - 1)))
        .map(child -> child.substring(prefix.length()))
        .filter(name -> !name.isEmpty())
        .distinct().sorted().toList();
  }

  /** A version of -1 requires that the node does not exist. */
  Stat put(String path, ByteString data, Optional<Long> version, boolean isEphemeral)
      throws MetadataStoreException, InterruptedException {
    if (!isEphemeral) {
      return write(path, data, version, "");
    }
    while (true) {
      ClientSession session = connection.awaitSession(timeLeft());
      try {
        return write(path, data, version, session.id());
      } catch (KvorumException e) {
        if (e.reason() != ErrorReason.SESSION_EXPIRED) {
          throw e;
        }
        connection.noteExpired(session);
      }
    }
  }

  /** Appends a number to the path, which exceeds all earlier ones under the same parent. */
  String nextInSequence(String path) throws MetadataStoreException {
    String counter = COUNTER_PREFIX + path.substring(0, path.lastIndexOf('/') + 1);
    long number = write(counter, ByteString.EMPTY, Optional.empty(), "").getVersion();
    return path + String.format(Locale.ROOT, "%010d", number);
  }

  /** Refuses a node with children, as ZooKeeper does. */
  void delete(String path, Optional<Long> version) throws MetadataStoreException {
    while (true) {
      var below = Range.prefix(childPrefix(path));
      Page children = entries().scan(below, new ScanOptions().limit(1).keysOnly());
      if (!children.entries().isEmpty()) {
        throw new MetadataStoreException(path + " has children; delete them first");
      }
      Transaction delete = entries().transaction().requireUnchanged(children).delete(path);
      version.ifPresent(expected -> delete.requireWrites(path, expected + 1));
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

  private Stat write(String key, ByteString data, Optional<Long> version, String sessionId)
      throws MetadataStoreException {
    var request = CommitRequest.newBuilder();
    request.addOperationsBuilder().getPutEntryBuilder()
        .setNamespace(connection.namespace).setKey(key).setValue(data).setSessionId(sessionId);
    version.ifPresent(expected -> request.addPreconditionsBuilder().getEntryWritesBuilder()
        .setNamespace(connection.namespace).setKey(key).setWriteCount(expected + 1));
    try {
      var written = client().commit(request.build()).getResults(0).getPutEntry();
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

  private static String childPrefix(String path) {
    return path.equals("/") ? path : path + "/";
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
