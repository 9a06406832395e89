package kvorum.pulsar;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.Optional;
import org.apache.pulsar.metadata.api.GetResult;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.MetadataStoreException.NotFoundException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a bookie register after a crash, while the node of its old session still exists.
 * BookKeeper's driver for ZooKeeper waits for that node, but Pulsar's driver gives up at once.
 */
final class BookieRegistration {
  private static final Logger LOG = LoggerFactory.getLogger(BookieRegistration.class);
  private static final String PREFIX = "/ledgers/available/";
  /** Pulsar's driver gives up after 30 s. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(20);
  private static final long POLL_MILLIS = 200;

  private BookieRegistration() {}

  static boolean isAt(String path) {
    return path.startsWith(PREFIX);
  }

  /**
   * Waits until no other session has this node. If it outlasts the wait and has the same data, it
   * is deleted, as Pulsar's locks do with a node of an earlier session.
   */
  static void awaitVacancy(Connection connection, String path, ByteString data)
      throws MetadataStoreException, InterruptedException {
    long end = System.nanoTime() + MAX_WAIT.toNanos();
    Optional<GetResult> old = foreignNode(connection, path);
    old.ifPresent(node -> LOG.info("Waiting for the earlier registration {} to expire", path));
    while (old.isPresent() && System.nanoTime() - end < 0) {
      Thread.sleep(POLL_MILLIS);
      old = foreignNode(connection, path);
    }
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
