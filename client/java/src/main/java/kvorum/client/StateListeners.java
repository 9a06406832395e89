package kvorum.client;

import java.lang.System.Logger.Level;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.function.Consumer;

/** Calls listeners in order on a separate thread, so that they delay no renewal. Thread-safe. */
final class StateListeners {
  private final List<Consumer<SessionState>> listeners = new ArrayList<>();
  private final Queue<Runnable> pending = new ArrayDeque<>();
  private SessionState last = SessionState.CONNECTED;
  private Thread thread; // null while no call is queued or running

  /** Calls a new listener at once if the state is SUSPENDED or LOST, so that it misses neither. */
  synchronized void add(Consumer<SessionState> listener) {
    listeners.add(listener);
    if (last != SessionState.CONNECTED) {
      enqueue(listener, last);
    }
  }

  /** Queues the calls unless {@code state} was the last one reported. */
  synchronized void report(SessionState state) {
    if (state != last && state != SessionState.CLOSED) {
      last = state;
      listeners.forEach(listener -> enqueue(listener, state));
    }
  }

  /** Whether all queued calls have returned, or {@code waiter} is the thread that makes them. */
  synchronized boolean isDrainedFor(Thread waiter) {
    return thread == null || thread == waiter;
  }

  private void enqueue(Consumer<SessionState> listener, SessionState state) {
    pending.add(() -> listener.accept(state));
    if (thread == null) {
      thread = new Thread(this::deliver, "kvorum-state");
      thread.setDaemon(true);
      thread.start();
    }
  }

  private synchronized Runnable take() {
    if (pending.isEmpty()) {
      thread = null;
      notifyAll();
    }
    return pending.poll();
  }

  private void deliver() {
    for (Runnable call = take(); call != null; call = take()) {
      try {
        call.run();
      } catch (Throwable e) { // the remaining calls may include LOST
        Worker.LOG.log(Level.ERROR, "a session state listener failed", e);
      }
    }
  }
}
