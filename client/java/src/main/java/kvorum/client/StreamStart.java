package kvorum.client;

import io.grpc.Deadline;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import kvorum.v1.Common.Consistency;
import kvorum.v1.Common.ReadOptions;

/**
 * Makes a stream without a position begin like a linearizable read. If no controller can confirm
 * such a start, it settles for the last position that the client has seen, so that a program can
 * start during an outage. Owned by MetadataWatcher and used by its thread only.
 */
final class StreamStart {
  private static final Duration LEADER_TIMEOUT = Duration.ofSeconds(3);

  private final ControllerClient client;
  private final Set<String> tried = new HashSet<>();
  private Deadline fallbackTime; // null until the first attempt
  private boolean hasWarned;

  StreamStart(ControllerClient client) {
    this.client = client;
  }

  /** Records an attempt at this endpoint, and returns its options. */
  ReadOptions optionsFor(String endpoint) {
    if (fallbackTime == null) {
      fallbackTime = Times.after(LEADER_TIMEOUT);
    }
    boolean fallsBack = fallbackTime.isExpired() && hasTriedAll();
    tried.add(endpoint);
    if (fallsBack && !hasWarned) {
      hasWarned = true;
      Worker.LOG.log(Level.WARNING, "no leader has confirmed the start of a watch, so it begins"
          + " with a controller's own state, which can lack the writes of other clients");
    }
    var options = ReadOptions.newBuilder().setConsistency(
        fallsBack ? Consistency.CONSISTENCY_LOCAL : Consistency.CONSISTENCY_LINEARIZABLE);
    client.lastPosition().ifPresent(options::setMinPosition);
    return options.build();
  }

  /** Returns true if following a hint to this endpoint would delay one that was not tried yet. */
  boolean skips(String endpoint) {
    return tried.contains(endpoint) && !hasTriedAll();
  }

  void succeeded() {
    tried.clear();
    fallbackTime = null;
    hasWarned = false;
  }

  private boolean hasTriedAll() {
    return tried.containsAll(client.endpoints.configured());
  }
}
