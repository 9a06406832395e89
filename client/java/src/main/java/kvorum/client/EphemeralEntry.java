package kvorum.client;

import com.google.protobuf.ByteString;
import io.grpc.Context;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import kvorum.v1.EntryOuterClass.PutEntryRequest;

/**
 * An entry that exists until it is closed or its process dies. If its session is lost, it is
 * written again with a new one. Created by {@link Kvorum#register}. Thread-safe.
 */
public final class EphemeralEntry implements AutoCloseable {
  private final ControllerClient client;
  private final Duration ttl;
  private final StateListeners listeners = new StateListeners();
  private final Context.CancellableContext open = Context.ROOT.withCancellation();
  private final Worker worker = new Worker("kvorum-ephemeral", open.wrap((Runnable) this::keep));
  /** Held during each write, so that a registration cannot overwrite a newer value. */
  private final Object writing = new Object();
  private volatile PutEntryRequest request;
  private volatile ClientSession session; // the latest in which the entry was written
  private volatile CompletableFuture<Void> lost; // of that session

  EphemeralEntry(ControllerClient client, PutEntryRequest request, Duration ttl) {
    this.client = client;
    this.request = request;
    this.ttl = ttl;
    register();
    worker.start();
  }

  public SessionState state() {
    return open.isCancelled() ? SessionState.CLOSED : session.state();
  }

  /** Reports SUSPENDED, LOST, and CONNECTED once the entry exists again, on a separate thread. */
  public void addStateListener(Consumer<SessionState> listener) {
    listeners.add(listener);
  }

  /** Changes the value, also for later registrations. Throws while the state is LOST. */
  public void setValue(ByteString value) {
    synchronized (writing) {
      write(request.toBuilder().setValue(value), session);
    }
  }

  public void setValue(String value) {
    setValue(ByteString.copyFromUtf8(value));
  }

  /** Deletes the entry. If no leader answers, it remains until its session expires. */
  @Override
  public void close() {
    open.cancel(null);
    wake();
    worker.join();
    session.close();
  }

  private void write(PutEntryRequest.Builder put, ClientSession owner) {
    client.putEntry(put.setSessionId(owner.id()).build());
    request = put.build();
    session = owner;
  }

  private void register() {
    var next = ClientSession.open(client, ttl, "ephemeral entry");
    try {
      synchronized (writing) {
        write(request.toBuilder(), next);
      }
    } catch (RuntimeException e) {
      next.close();
      throw e;
    }
    next.reportTo(listeners);
    lost = next.lost();
    lost.thenRun(this::wake);
  }

  /** A conditional write needs no permission to read, and appends nothing if the key exists. */
  private void restoreIfDeleted() {
    synchronized (writing) {
      try {
        client.withTimeout(Duration.ofSeconds(1))
            .putEntry(request.toBuilder().setExpectedVersion(0).build());
      } catch (KvorumException e) {
        Worker.LOG.log(Level.TRACE, "the entry was not written again", e);
      }
    }
  }

  private synchronized void wake() {
    notifyAll();
  }

  private boolean shouldStop() {
    return open.isCancelled() || client.endpoints.sessions.isClosing();
  }

  private void keep() {
    var outage = new OutageLog("register the entry " + request.getKey());
    var backoff = new Backoff(50, 1000);
    while (!shouldStop()) {
      if (!Times.await(this, Times.after(ttl.dividedBy(3)), () -> shouldStop() || lost.isDone())) {
        restoreIfDeleted();
      }
      if (shouldStop() || !lost.isDone()) {
        continue;
      }
      session.close();
      try {
        register();
        outage.succeeded();
        backoff.reset();
      } catch (KvorumException e) {
        outage.failed(e.getMessage());
        Times.await(this, Times.after(backoff.next()), this::shouldStop);
      }
    }
  }
}
