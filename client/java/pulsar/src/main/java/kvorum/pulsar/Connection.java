package kvorum.pulsar;

import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvorum.client.Batch;
import kvorum.client.ClientSession;
import kvorum.client.ControllerClient;
import kvorum.client.Endpoints;
import kvorum.client.Kvorum;
import kvorum.client.KvorumException;
import kvorum.client.MetadataWatcher;
import kvorum.client.Range;
import kvorum.client.ScanOptions;
import kvorum.client.SessionState;
import kvorum.v1.Common.Position;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.extended.SessionEvent;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one session and one watch open. Its thread replaces either when it ends, and reports that
 * in the terms of Pulsar's session events. Owned by the store. Thread-safe.
 */
final class Connection implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);
  private static final long REPAIR_PAUSE_MILLIS = 1000;

  final ControllerClient client;
  final String namespace;
  private final Endpoints endpoints;
  private final Position firstPosition;
  private final Semaphore changes = new Semaphore(0);
  private final Thread thread = new Thread(this::supervise, "kvorum-pulsar-connection");
  private volatile ClientSession session;
  private volatile ClientSession refused; // the last session that a controller did not know
  private volatile boolean closed;

  // After start, these belong to the thread.
  private Consumer<Batch> onBatch;
  private Consumer<SessionEvent> onEvent;
  private MetadataWatcher watcher;
  private SessionEvent reported = SessionEvent.Reconnected;

  /** {@code timeout} is the session's time to live, and the limit of each call. */
  Connection(Endpoints endpoints, String namespace, Duration timeout) {
    this.endpoints = endpoints;
    this.namespace = namespace;
    client = new ControllerClient(endpoints).withTimeout(timeout);
    firstPosition = readPosition();
    session = openSession();
  }

  void start(Consumer<Batch> batchListener, Consumer<SessionEvent> eventListener) {
    onBatch = batchListener;
    onEvent = eventListener;
    watcher = watchFrom(firstPosition);
    thread.setDaemon(true);
    thread.start();
  }

  /** Returns true if this is the id of the current session. */
  boolean hasSession(String id) {
    return session.id().equals(id);
  }

  /** Returns the current session. If it is lost, waits for the next one. */
  synchronized ClientSession awaitSession(Duration timeout)
      throws MetadataStoreException, InterruptedException {
    long end = System.nanoTime() + timeout.toNanos();
    while (isSessionLost()) {
      if (end - System.nanoTime() <= 0) {
        throw new MetadataStoreException("the session is lost, and no new one was opened in time");
      }
      TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
    }
    return session;
  }

  /** Replaces a session that a controller has refused, without waiting for its next renewal. */
  synchronized void noteExpired(ClientSession expired) {
    if (expired == session) {
      refused = expired;
      changes.release();
    }
  }

  /** Ends the session, which deletes its ephemeral nodes. */
  @Override
  public void close() throws InterruptedException {
    closed = true;
    thread.interrupt();
    try {
      thread.join();
    } finally {
      watcher.close();
      session.close();
      endpoints.close();
    }
  }

  /** Ends the session of a connection that was never started. */
  void abandon() {
    session.close();
  }

  Kvorum entries() {
    return Kvorum.using(client).inNamespace(namespace);
  }

  private Position readPosition() {
    return entries().scan(Range.prefix("/"), new ScanOptions().limit(1).keysOnly()).position();
  }

  private ClientSession openSession() {
    var opened = ClientSession.open(client, client.timeout(), "Pulsar, namespace " + namespace);
    opened.addStateListener(state -> changes.release());
    opened.lost().thenRun(changes::release);
    return opened;
  }

  private MetadataWatcher watchFrom(Position position) {
    MetadataWatcher started = entries().watchBatches("/", position, onBatch);
    started.ended().whenComplete((unused, failure) -> changes.release());
    return started;
  }

  private boolean isSessionLost() {
    return refused == session || !session.isValid();
  }

  private void supervise() {
    try {
      while (!closed) {
        while (isSessionLost() || watcher.ended().isDone()) {
          repair();
          // The watch can fail again at once, for example after a denial.
          TimeUnit.MILLISECONDS.sleep(REPAIR_PAUSE_MILLIS);
        }
        boolean isConnected = session.state() == SessionState.CONNECTED;
        if (isConnected != reported.isConnected()) {
          report(isConnected ? SessionEvent.Reconnected : SessionEvent.ConnectionLost);
        }
        changes.acquire();
      }
    } catch (InterruptedException e) {
      LOG.debug("The connection is closed");
    }
  }

  private void repair() {
    try {
      if (isSessionLost()) {
        report(SessionEvent.SessionLost);
        replaceSession();
      } else if (reported.isConnected()) {
        report(SessionEvent.ConnectionLost);
      }
      if (watcher.ended().isDone()) {
        watcher = watchFrom(readPosition());
      }
      // Notifications may have been missed. This event makes Pulsar clear its caches and check its
      // locks, and the watch reports every change after that.
      report(SessionEvent.SessionReestablished);
    } catch (KvorumException e) {
      if (!closed) {
        LOG.warn("Cannot reconnect to Kvorum: {}", e.getMessage());
      }
    }
  }

  private void replaceSession() {
    ClientSession lost = session;
    ClientSession opened = openSession();
    // A new leader may still know the old session, whose nodes would block Pulsar's own locks.
    lost.close();
    synchronized (this) {
      session = opened;
      notifyAll();
    }
  }

  private void report(SessionEvent event) {
    if (event != reported) {
      reported = event;
      LOG.info("Kvorum session event: {}", event);
      onEvent.accept(event);
    }
  }
}
