package kvorum.pulsar;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.metadata.api.GetResult;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.MetadataStoreException.NotFoundException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a bookie register after a crash, while the node of its old session still exists.
 * BookKeeper's driver for ZooKeeper waits for that node, but Pulsar's driver gives up at once.
 * Owned by the store. Thread-safe.
 */
final class BookieRegistrations {
  private static final Logger LOG = LoggerFactory.getLogger(BookieRegistrations.class);
  private static final String PREFIX = "/ledgers/available/";
  /** Pulsar's driver gives up after 30 s, so both waits together must be shorter. */
  private static final Duration EXPIRY_WAIT = Duration.ofSeconds(20);
  private static final Duration NOTIFICATION_WAIT = Duration.ofSeconds(5);

  private final Map<String, CountDownLatch> awaitedDeletions = new ConcurrentHashMap<>();

  static boolean isAt(String path) {
    return path.startsWith(PREFIX);
  }

  /** Must be called after the listeners have been told of a deletion. */
  void noteDeleted(String path) {
    CountDownLatch deleted = awaitedDeletions.get(path);
    if (deleted != null) {
      deleted.countDown();
    }
  }

  /**
   * Waits until no other session has this node. If it outlasts the wait and has the same data, it
   * is deleted, as Pulsar's locks do with a node of an earlier session.
   *
   * <p>The wait includes the deletion's notification. If that arrived later, Pulsar would take it
   * for the loss of the new node, and would then delete and create that node endlessly.
   */
  void awaitVacancy(Connection connection, String path, ByteString data)
      throws MetadataStoreException, InterruptedException {
    var deleted = awaitedDeletions.computeIfAbsent(path, unused -> new CountDownLatch(1));
    try {
      if (foreignNode(connection, path).isEmpty()) {
        return;
      }
      LOG.info("Waiting for the earlier registration {} to expire", path);
      if (!deleted.await(EXPIRY_WAIT.toMillis(), TimeUnit.MILLISECONDS)) {
        deleteIfEqual(connection, path, data);
        deleted.await(NOTIFICATION_WAIT.toMillis(), TimeUnit.MILLISECONDS);
      }
    } finally {
      awaitedDeletions.remove(path, deleted);
    }
  }

  private static void deleteIfEqual(Connection connection, String path, ByteString data)
      throws MetadataStoreException {
    Optional<GetResult> old = foreignNode(connection, path);
    if (old.isPresent() && ByteString.copyFrom(old.get().getValue()).equals(data)) {
      LOG.warn("Replacing the earlier registration {}, which has not expired", path);
      try {
        new Tree(connection).delete(path, Optional.of(old.get().getStat().getVersion()));
      } catch (NotFoundException e) {
        LOG.debug("The earlier registration {} has just expired", path);
      }
    }
  }

  private static Optional<GetResult> foreignNode(Connection connection, String path)
      throws MetadataStoreException {
    return new Tree(connection).get(path)
        .filter(node -> node.getStat().isEphemeral() && !node.getStat().isCreatedBySelf());
  }
}
