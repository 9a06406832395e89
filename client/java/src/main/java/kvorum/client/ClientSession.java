package kvorum.client;

import io.grpc.Deadline;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvorum.v1.Session.CloseSessionRequest;
import kvorum.v1.Session.OpenSessionRequest;
import kvorum.v1.Session.RenewSessionRequest;

/**
 * A session with a time to live, which owns ephemeral entries and locks. A thread renews it until
 * it is closed or lost. Owned by the application. Thread-safe.
 */
public final class ClientSession implements AutoCloseable {
  private static final Duration MIN_RENEW_TIMEOUT = Duration.ofMillis(300);
  private static final Duration MAX_RENEW_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration RETRY_PAUSE = Duration.ofMillis(50);
  /** Closing the endpoints during an outage must not block for a long call timeout. */
  private static final Duration MAX_ABANDON_RELEASE = Duration.ofSeconds(5);
  /** Waits must be short, because their clock stops while the machine sleeps. */
  private static final Duration MAX_WAIT = Duration.ofMillis(250);

  /**
   * A time on two clocks. The larger elapsed time counts, because nanoTime misses system sleep and
   * the wall clock can be set back.
   */
  record Moment(long nanos, long millis) {
    static Moment now() {
      return new Moment(System.nanoTime(), System.currentTimeMillis());
    }

    /**
     * Returns the remainder of {@code time} since this moment, which is negative once it has
     * passed.
     */
    Duration leftOf(Duration time) {
      return leftOf(time, now());
    }

    Duration leftOf(Duration time, Moment now) {
      return Times.min(time.minusNanos(now.nanos - nanos), time.minusMillis(now.millis - millis));
    }
  }

  private final ControllerClient client;
  private final Duration ttl;
  private final RenewSessionRequest renewal;
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private final FutureCopies lostCopies = new FutureCopies(lost);
  private final Worker keeper = new Worker("kvorum-session", this::keep);
  private final Worker releaser = new Worker("kvorum-release", this::release);
  private StateListeners listeners = new StateListeners();
  private SessionState reported = SessionState.CONNECTED;
  private String problem = "no renewal was confirmed in time";
  private volatile Moment sent; // of the last request that was confirmed
  private boolean expired;
  private boolean closed;

  private ClientSession(
      ControllerClient client, Duration ttl, String description, Duration openTimeout) {
    this.client = client;
    this.ttl = ttl;
    sent = Moment.now();
    Deadline deadline = Times.after(openTimeout);
    var open = OpenSessionRequest.newBuilder().setTtl(Times.toProto(ttl));
    String id = client.withTimeout(openTimeout)
        .openSession(open.setDescription(description).build()).getSessionId();
    renewal = RenewSessionRequest.newBuilder().setSessionId(id).build();
    while (untilRenewal().isNegative()) { // the open was slow, as during an election
      sent = Moment.now();
      client.withTimeout(Times.max(Times.left(deadline), MIN_RENEW_TIMEOUT)).renewSession(renewal);
    }
  }

  /** Opens a session. {@code ttl} is 1 s to 1 h, and {@code description} is shown to operators. */
  public static ClientSession open(ControllerClient client, Duration ttl, String description) {
    return open(client, ttl, description, client.timeout());
  }

  static ClientSession open(
      ControllerClient client, Duration ttl, String description, Duration openTimeout) {
    client.endpoints.sessions.checkOpen();
    var session = new ClientSession(client, ttl, description, openTimeout);
    client.endpoints.sessions.add(session);
    session.keeper.start();
    return session;
  }

  /** Returns the id to use as PutEntryRequest.session_id. */
  public String id() {
    return renewal.getSessionId();
  }

  /**
   * Returns true if the session cannot have expired. It reads the clock, so it is correct right
   * after a pause of the process. Once false, it stays false.
   */
  public synchronized boolean isValid() {
    expired |= !closed && untilExpiry().isNegative();
    return !expired && !closed;
  }

  public synchronized SessionState state() {
    if (!isValid()) {
      return expired ? SessionState.LOST : SessionState.CLOSED;
    }
    boolean isOverdue = sent.leftOf(ttl.dividedBy(2)).isNegative();
    return isOverdue ? SessionState.SUSPENDED : SessionState.CONNECTED;
  }

  /** Reports when the session is suspended, connected again, or lost, on a separate thread. */
  public synchronized void addStateListener(Consumer<SessionState> listener) {
    listeners.add(listener);
  }

  /** Completes when the session is lost, before it can expire; not after {@link #close}. */
  public CompletableFuture<Void> lost() {
    return lostCopies.next();
  }

  /** Ends the session, which deletes its entries. If no leader answers, it is left to expire. */
  @Override
  public void close() {
    beginClose();
    releaser.join();
  }

  /** Like {@link #close}, but continues in the background after {@code wait}. */
  void closeWithin(Duration wait) {
    beginClose();
    awaitEnd(releaser, wait);
  }

  /** Reports the current state, and all later changes, to {@code others} instead. */
  synchronized void reportTo(StateListeners others) {
    listeners = others;
    others.report(state());
  }

  /** Reports the session as lost, waits for the listeners, and only then releases its locks. */
  void abandon(Thread closer) {
    StateListeners told;
    synchronized (this) {
      if (isValid()) {
        expired = true;
        problem = "its endpoints were closed";
        notifyAll();
      }
      report();
      told = listeners;
    }
    Deadline deadline = Times.after(Times.min(ttl, client.timeout()));
    if (!keeper.runsOn(closer)) {
      awaitEnd(keeper, Times.left(deadline)); // it runs the callbacks of lost()
    }
    Times.await(told, deadline, () -> told.isDrainedFor(closer));
    closeWithin(MAX_ABANDON_RELEASE);
  }

  private static void awaitEnd(Worker worker, Duration wait) {
    worker.ended().completeOnTimeout(null, wait.toNanos(), TimeUnit.NANOSECONDS).join();
  }

  // On another thread, so that a caller that is interrupted or cancelled still releases its lock.
  private synchronized void beginClose() {
    closed = true;
    notifyAll();
    releaser.start();
  }

  private void release() {
    var request = CloseSessionRequest.newBuilder().setSessionId(id()).build();
    try {
      client.withTimeout(Times.min(ttl, client.timeout())).closeSession(request);
    } catch (KvorumException e) {
      Worker.LOG.log(Level.WARNING, "session " + id() + " is left to expire: " + e.getMessage());
    } finally {
      client.endpoints.sessions.remove(this);
    }
  }

  private synchronized void report() {
    SessionState state = state();
    if (state != reported) {
      reported = state;
      if (state == SessionState.SUSPENDED || state == SessionState.LOST) {
        Worker.LOG.log(Level.WARNING,
            "session " + id() + " is " + state.name().toLowerCase(Locale.ROOT) + ": " + problem);
      }
      listeners.report(state);
    }
  }

  private Duration untilRenewal() {
    return sent.leftOf(ttl.dividedBy(3));
  }

  // A tenth of the TTL is reserved for clocks that run at different rates.
  private Duration untilExpiry() {
    return sent.leftOf(ttl.minus(ttl.dividedBy(10)));
  }

  private void keep() {
    while (isValid()) {
      report();
      if (untilRenewal().isNegative()) {
        renew();
      } else {
        pause(Times.min(untilRenewal(), MAX_WAIT));
      }
    }
    report();
    if (expired) {
      lost.complete(null);
      client.endpoints.sessions.remove(this);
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
        if (isValid()) {
          expired = Failure.classify(e) == Failure.OUTDATED;
          problem = e.getMessage();
        }
      }
      pause(Times.min(RETRY_PAUSE, untilExpiry()));
    }
  }

  private void pause(Duration time) {
    Times.await(this, Times.after(time), () -> !isValid());
  }
}
