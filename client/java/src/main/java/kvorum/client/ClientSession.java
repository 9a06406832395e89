package kvorum.client;

import io.grpc.Context;
import io.grpc.Deadline;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Session.CloseSessionRequest;
import kvorum.v1.Session.OpenSessionRequest;
import kvorum.v1.Session.RenewSessionRequest;

/**
 * A session with a time to live, which entries and locks can live with. A thread renews it until it
 * is closed or lost. Owned by the application. Thread-safe.
 */
public final class ClientSession implements AutoCloseable {
  private static final Duration MIN_RENEW_TIMEOUT = Duration.ofMillis(300);
  private static final Duration MAX_RENEW_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration RETRY_PAUSE = Duration.ofMillis(50);
  /** Waits go by a clock that stands still while the machine sleeps, so none may be long. */
  private static final Duration MAX_WAIT = Duration.ofMillis(250);

  /** nanoTime misses the machine's sleep, and the wall clock can be set back: the larger counts. */
  private record Moment(long nanos, long millis) {
    static Moment now() {
      return new Moment(System.nanoTime(), System.currentTimeMillis());
    }

    /** What is left of {@code time}, counted from this moment; negative when it is over. */
    Duration leftOf(Duration time) {
      return Times.min(time.minusNanos(System.nanoTime() - nanos),
          time.minusMillis(System.currentTimeMillis() - millis));
    }
  }

  private final ControllerClient client;
  private final Duration ttl;
  private final RenewSessionRequest renewal;
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private volatile Moment sent; // of the last request that was confirmed
  private boolean expired;
  private boolean closed;

  private ClientSession(ControllerClient client, Duration ttl, String description) {
    this.client = client;
    this.ttl = ttl;
    sent = Moment.now();
    var open = OpenSessionRequest.newBuilder().setTtl(Times.toProto(ttl));
    String id = client.openSession(open.setDescription(description).build()).getSessionId();
    renewal = RenewSessionRequest.newBuilder().setSessionId(id).build();
    Deadline deadline = Times.after(client.timeout());
    while (untilRenewal().isNegative()) { // the open was slow, as during an election
      sent = Moment.now();
      client.withTimeout(Times.left(deadline)).renewSession(renewal);
    }
  }

  /** {@code ttl} is 1 s to 1 h; {@code description} is for people. */
  public static ClientSession open(ControllerClient client, Duration ttl, String description) {
    var session = new ClientSession(client, ttl, description);
    new Worker("kvorum-session", session::keep).start();
    return session;
  }

  /** For PutEntryRequest.session_id. */
  public String id() {
    return renewal.getSessionId();
  }

  /** Reads the clock, so it is right just after a pause of the process. Once false, it stays so. */
  public synchronized boolean isValid() {
    expired |= !closed && untilExpiry().isNegative();
    return !expired && !closed;
  }

  /** Completes when the session is lost, before the controllers let it expire; not by closing. */
  public CompletableFuture<Void> lost() {
    return lost.copy();
  }

  /** Ends the session, and removes what lives with it. If nobody answers, it runs out by itself. */
  @Override
  public void close() {
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
      notifyAll();
    }
    // A caller that was interrupted or cancelled must give up its lock all the same.
    boolean wasInterrupted = Thread.interrupted();
    var request = CloseSessionRequest.newBuilder().setSessionId(id()).build();
    try {
      Duration timeout = Times.min(ttl, client.timeout());
      Context.ROOT.run(() -> client.withTimeout(timeout).closeSession(request));
    } catch (KvorumException e) {
      Worker.LOG.log(Level.WARNING, "session " + id() + " is left to expire: " + e.getMessage());
    } finally {
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private Duration untilRenewal() {
    return sent.leftOf(ttl.dividedBy(3));
  }

  // A tenth is kept back for clocks that run at different speeds.
  private Duration untilExpiry() {
    return sent.leftOf(ttl.minus(ttl.dividedBy(10)));
  }

  private void keep() {
    while (isValid()) {
      if (untilRenewal().isNegative()) {
        renew();
      } else {
        pause(Times.min(untilRenewal(), MAX_WAIT));
      }
    }
    if (expired) {
      lost.complete(null);
    }
  }

  private void renew() {
    Moment sending = Moment.now();
    // Short, so that a frozen leader leaves time to find the next one.
    Duration timeout = Times.max(ttl.dividedBy(10), MIN_RENEW_TIMEOUT);
    timeout = Times.min(Times.min(timeout, MAX_RENEW_TIMEOUT), untilExpiry());
    try {
      client.withTimeout(timeout).renewSession(renewal);
      synchronized (this) {
        if (isValid()) {
          sent = sending;
        }
      }
    } catch (KvorumException e) {
      synchronized (this) {
        expired |= !closed && e.reason() == ErrorReason.SESSION_EXPIRED;
      }
      pause(Times.min(RETRY_PAUSE, untilExpiry()));
    }
  }

  private void pause(Duration time) {
    Times.await(this, Times.after(time), () -> !isValid());
  }
}
