package kvorum.client;

import io.grpc.Deadline;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/** The daemon threads that all clients share. They start on demand, and end when they are idle. */
final class Threads {
  /** One thread for timers and other steps that never block. */
  static final ScheduledThreadPoolExecutor LOOP = newLoop();
  /** For the few steps of calls with futures that block. */
  static final Executor BLOCKING = Executors.newCachedThreadPool(named("kvorum-blocking"));
  /** Completes the application's futures. It adds a thread while a callback waits for a future. */
  static final Executor CALLBACKS = new ForkJoinPool(
      Math.max(2, Runtime.getRuntime().availableProcessors()),
      ForkJoinPool.defaultForkJoinWorkerThreadFactory, null, /* asyncMode= */ true);

  private Threads() {}

  /** Runs a step on {@link #LOOP}. */
  static Future<?> at(Deadline time, Runnable step) {
    return LOOP.schedule(step, Times.nanosLeft(time), TimeUnit.NANOSECONDS);
  }

  private static ScheduledThreadPoolExecutor newLoop() {
    var loop = new ScheduledThreadPoolExecutor(1, named("kvorum-loop"));
    loop.setRemoveOnCancelPolicy(true);
    loop.setKeepAliveTime(1, TimeUnit.MINUTES);
    loop.allowCoreThreadTimeOut(true);
    return loop;
  }

  private static ThreadFactory named(String name) {
    return task -> {
      var thread = new Thread(task, name);
      thread.setDaemon(true);
      return thread;
    };
  }
}
