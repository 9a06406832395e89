package kvorum.client;

import java.lang.System.Logger.Level;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A daemon thread and how it ended. It is never interrupted, because it runs the application's
 * callbacks, whose file channels an interrupt would close. Thread-safe.
 */
final class Worker {
  static final System.Logger LOG = System.getLogger("kvorum.client");
  private static final long EXIT_CHECK_MILLIS = 100;
  private static final Thread UNREGISTERED_HOOK = new Thread("kvorum-unused");

  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final FutureCopies endedCopies = new FutureCopies(ended);
  private final Thread thread;
  private boolean started;

  Worker(String name, Runnable work) {
    thread = new Thread(() -> {
      work.run();
      ended.complete(null);
    }, name);
    thread.setDaemon(true);
    thread.setUncaughtExceptionHandler((unused, cause) -> {
      // Closing the endpoints is the application's way to stop everything that uses them.
      boolean isClosed = cause instanceof KvorumException e && e.isCausedByClose();
      LOG.log(isClosed ? Level.DEBUG : Level.ERROR, name + " has stopped: " + cause, cause);
      ended.completeExceptionally(cause);
    });
  }

  /** Starts the thread, unless it was already started or {@link #join} was called. */
  synchronized void start() {
    if (!started) {
      started = true;
      thread.start();
    }
  }

  CompletableFuture<Void> ended() {
    return endedCopies.next();
  }

  boolean runsOn(Thread other) {
    return thread == other;
  }

  /**
   * Returns true if a callback on this thread has called System.exit. That call never returns, and
   * it waits for the shutdown hooks, so they must not wait for this thread.
   */
  boolean isExiting() {
    return isJvmShuttingDown() && Arrays.stream(thread.getStackTrace()).anyMatch(frame ->
        frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
  }

  /** Waits for the end of the work, unless the work itself calls this or is exiting. */
  void join() {
    synchronized (this) {
      if (!started) {
        started = true;
        ended.complete(null);
      }
    }
    while (Thread.currentThread() != thread && !ended.isDone() && !isExiting()) {
      ended().completeOnTimeout(null, EXIT_CHECK_MILLIS, TimeUnit.MILLISECONDS)
          .exceptionally(toldByEnded -> null).join();
    }
  }

  private static boolean isJvmShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(UNREGISTERED_HOOK);
      return false;
    } catch (IllegalStateException e) {
      return true;
    }
  }
}
