package kvorum.client;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import io.grpc.Status.Code;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Session.AcquireLockRequest;

/**
 * A lock of the whole cluster, granted in the order of asking. Each acquisition has a session of
 * its own, so threads exclude each other as processes do, and it is not reentrant. Thread-safe.
 */
public final class ClusterLock {
  private static final Duration MAX_PARKED = Duration.ofSeconds(5);
  private static final Duration ANSWER_TIME = Duration.ofSeconds(1);
  private static final Duration RETRY_PAUSE = Duration.ofMillis(50);

  private final ControllerClient client;
  private final EntryName name;
  private final Duration ttl;

  /** {@code ttl}, 1 s to 1 h, is how long the lock outlives a holder that falls silent. */
  public ClusterLock(ControllerClient client, EntryName name, Duration ttl) {
    this.client = client;
    this.name = name;
    this.ttl = ttl;
  }

  /** Waits for the lock until the thread is interrupted. */
  public HeldLock acquire() {
    return tryAcquire(ChronoUnit.FOREVER.getDuration()).orElseThrow();
  }

  /**
   * Waits for the lock; with a timeout of zero it asks once. Empty: somebody else has it. While
   * no leader answers, opening and closing the session may each add the client's timeout.
   *
   * @throws KvorumException if it is refused, or no leader answers when the time is over
   */
  public Optional<HeldLock> tryAcquire(Duration timeout) {
    return tryAcquire(ByteString.EMPTY, timeout);
  }

  Optional<HeldLock> tryAcquire(ByteString value, Duration timeout) {
    Deadline deadline = Times.after(timeout);
    while (true) {
      try {
        return acquireInNewSession(value, deadline);
      } catch (KvorumException e) {
        pauseOrThrow(e, e.isTransient() || e.reason() == ErrorReason.SESSION_EXPIRED, deadline);
      }
    }
  }

  private Optional<HeldLock> acquireInNewSession(ByteString value, Deadline deadline) {
    var session = ClientSession.open(client, ttl, "lock");
    long number = 0;
    try {
      number = awaitNumber(session, value, deadline);
    } finally {
      if (number == 0) {
        session.close(); // which leaves the queue
      }
    }
    return Optional.ofNullable(number == 0 ? null : new HeldLock(client, name, session, number));
  }

  /** 0: the time is over. The session keeps its place in the queue between the calls. */
  private long awaitNumber(ClientSession session, ByteString value, Deadline deadline) {
    var request = AcquireLockRequest.newBuilder()
        .setSessionId(session.id())
        .setNamespace(name.namespace())
        .setKey(name.key())
        .setValue(value);
    while (session.isValid()) {
      Duration wait = Times.min(Times.left(deadline), MAX_PARKED);
      request.setWaitTimeout(Times.toProto(wait));
      try {
        var caller = wait.isZero() ? client : client.withTimeout(wait.plus(ANSWER_TIME));
        long number = caller.acquireLock(request.build()).getLockNumber();
        if (number == 0 ? deadline.isExpired() : session.isValid()) {
          return number;
        }
      } catch (KvorumException e) {
        pauseOrThrow(e, e.isTransient(), deadline);
      }
    }
    throw KvorumException.local(Code.NOT_FOUND, ErrorReason.SESSION_EXPIRED,
        "the session was not renewed in time while it waited for " + name.key());
  }

  private static void pauseOrThrow(KvorumException error, boolean mayPass, Deadline deadline) {
    if (!mayPass || deadline.isExpired()) {
      throw error;
    }
    Times.sleepUntil(Times.after(RETRY_PAUSE));
  }
}
