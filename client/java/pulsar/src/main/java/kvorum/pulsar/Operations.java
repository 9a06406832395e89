package kvorum.pulsar;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.MetadataStoreException.AlreadyClosedException;

/**
 * Runs blocking operations on pools of threads. An operation waits for the earlier writes of its
 * path, because ZooKeeper keeps the order of a client's calls. Owned by the store. Thread-safe.
 */
final class Operations implements AutoCloseable {
  private static final int THREAD_COUNT = 64;

  /**
   * Consecutive equal writes of one path. Pulsar can start thousands at once, so they wait only for
   * the first of them, and then proceed in parallel.
   *
   * @param awaited what the newest write waits for, or null
   * @param first completes when the first write has ended
   * @param all completes when all writes have ended
   */
  private record Run(Object request, CompletableFuture<?> awaited, CompletableFuture<?> first,
      CompletableFuture<?> all) {}

  private final ThreadPoolExecutor threads = newPool();
  /** Behind a burst of new ephemeral nodes, their deletes would let the session reach its limit. */
  private final ThreadPoolExecutor deleters = newPool();
  private final Executor callbacks;
  private final Map<String, Run> lastRuns = new ConcurrentHashMap<>();
  private final Set<CompletableFuture<?>> unfinished = ConcurrentHashMap.newKeySet();

  /** The futures complete on {@code callbacks}, so that Pulsar's code cannot block the pools. */
  Operations(Executor callbacks) {
    this.callbacks = callbacks;
  }

  private static ThreadPoolExecutor newPool() {
    var pool = new ThreadPoolExecutor(THREAD_COUNT, THREAD_COUNT, 1, TimeUnit.MINUTES,
        new LinkedBlockingQueue<>(), task -> {
          var thread = new Thread(task, "kvorum-pulsar-call");
          thread.setDaemon(true);
          return thread;
        });
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  <T> CompletableFuture<T> read(String path, Callable<T> operation) {
    Run last = lastRuns.get(path);
    return runAfter(last == null ? null : last.all, threads, operation, () -> {});
  }

  /** {@code request} must be equal only for puts that are interchangeable. */
  <T> CompletableFuture<T> put(String path, Object request, Callable<T> operation) {
    return write(path, request, threads, operation);
  }

  <T> CompletableFuture<T> delete(String path, Callable<T> operation) {
    return write(path, new Object(), deleters, operation);
  }

  /** Runs an operation that depends on no earlier one. */
  <T> CompletableFuture<T> run(Callable<T> operation) {
    return runAfter(null, threads, operation, () -> {});
  }

  /** Fails the unfinished operations. A write among them may still be applied. */
  @Override
  public void close() {
    threads.shutdownNow();
    deleters.shutdownNow();
    unfinished.forEach(result -> result.completeExceptionally(new AlreadyClosedException()));
  }

  private <T> CompletableFuture<T> write(
      String path, Object request, Executor pool, Callable<T> operation) {
    var done = new CompletableFuture<Void>();
    Run run = lastRuns.compute(path, (unused, last) -> {
      if (last != null && last.request.equals(request)) {
        return new Run(request, last.first, last.first, CompletableFuture.allOf(last.all, done));
      }
      return new Run(request, last == null ? null : last.all, done, done);
    });
    run.all.thenRun(() -> lastRuns.remove(path, run));
    return runAfter(run.awaited, pool, operation, () -> done.complete(null));
  }

  private <T> CompletableFuture<T> runAfter(
      CompletableFuture<?> earlier, Executor pool, Callable<T> operation, Runnable onEnd) {
    var result = new CompletableFuture<T>();
    unfinished.add(result);
    result.whenComplete((value, failure) -> unfinished.remove(result));
    Runnable start = () -> execute(pool, result, () -> {
      execute(callbacks, result, completionOf(operation, result));
      onEnd.run();
    });
    if (earlier == null || threads.isShutdown()) {
      start.run();
    } else {
      earlier.thenRun(start);
    }
    return result;
  }

  /** Runs the operation, and returns the task that reports its outcome. */
  private static <T> Runnable completionOf(Callable<T> operation, CompletableFuture<T> result) {
    try {
      T value = operation.call();
      return () -> result.complete(value);
    } catch (MetadataStoreException e) {
      return () -> result.completeExceptionally(e);
    } catch (Throwable e) {
      return () -> result.completeExceptionally(new MetadataStoreException(e));
    }
  }

  private static void execute(Executor executor, CompletableFuture<?> result, Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      result.completeExceptionally(new AlreadyClosedException());
    }
  }
}
