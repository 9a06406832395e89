package kvorum.pulsar;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.MetadataStoreException.AlreadyClosedException;

/**
 * Runs blocking operations on pools of threads. An operation waits for the earlier writes of its
 * path, and a write also for those of its ancestors and descendants, because ZooKeeper keeps the
 * order of a client's writes. Owned by the store. Thread-safe.
 */
final class Operations implements AutoCloseable {
  private static final int THREAD_COUNT = 64;

  /**
   * Consecutive equal writes of one path. Pulsar can start thousands at once, so they wait only for
   * the first of them, and then proceed in parallel.
   *
   * @param first completes when the first write has ended
   * @param all completes when all writes have ended
   */
  private record Run(Object request, CompletableFuture<?> first, CompletableFuture<?> all) {}

  private final ThreadPoolExecutor threads = newPool(THREAD_COUNT);
  /** Behind a burst of new ephemeral nodes, their deletes would let the session reach its limit. */
  private final ThreadPoolExecutor deleters = newPool(THREAD_COUNT);
  /** The futures complete here, so that Pulsar's code cannot block the pools. */
  private final ThreadPoolExecutor callbacks = newPool(1);
  private final ConcurrentNavigableMap<String, Run> lastRuns = new ConcurrentSkipListMap<>();
  private final Set<CompletableFuture<?>> unfinished = ConcurrentHashMap.newKeySet();

  private static ThreadPoolExecutor newPool(int size) {
    var pool = new ThreadPoolExecutor(size, size, 1, TimeUnit.MINUTES,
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
    return runAfter(last == null ? null : last.all, threads, checked(path, operation), () -> {});
  }

  /** {@code request} must be equal only for puts that are interchangeable. */
  <T> CompletableFuture<T> put(String path, Object request, Callable<T> operation) {
    return write(path, request, threads, operation);
  }

  <T> CompletableFuture<T> delete(String path, Callable<T> operation) {
    return write(path, new Object(), deleters, operation);
  }

  /** Runs an operation that depends on no earlier one. */
  <T> CompletableFuture<T> run(String path, Callable<T> operation) {
    return runAfter(null, threads, checked(path, operation), () -> {});
  }

  /** Fails the unfinished operations. A write among them may still be applied. */
  @Override
  public void close() {
    threads.shutdownNow();
    deleters.shutdownNow();
    callbacks.shutdownNow();
    unfinished.forEach(result -> result.completeExceptionally(new AlreadyClosedException()));
  }

  private synchronized <T> CompletableFuture<T> write(
      String path, Object request, Executor pool, Callable<T> operation) {
    var done = new CompletableFuture<Void>();
    Run last = lastRuns.get(path);
    boolean joins = last != null && last.request.equals(request);
    Run run = joins ? new Run(request, last.first, CompletableFuture.allOf(last.all, done))
        : new Run(request, done, done);
    var earlier = earlierWrites(path, last == null ? null : joins ? last.first : last.all);
    lastRuns.put(path, run);
    run.all.thenRun(() -> lastRuns.remove(path, run));
    return runAfter(earlier, pool, checked(path, operation), () -> done.complete(null));
  }

  /** Returns a future of {@code own}, which may be null, and of the writes above and below. */
  private CompletableFuture<?> earlierWrites(String path, CompletableFuture<?> own) {
    List<CompletableFuture<?>> writes = new ArrayList<>();
    if (own != null) {
      writes.add(own);
    }
    for (String above : Paths.ancestors(path)) {
      Run run = lastRuns.get(above);
      if (run != null) {
        writes.add(run.all);
      }
    }
    String prefix = Paths.childPrefix(path);
    lastRuns.subMap(prefix, false, prefix + Character.MAX_VALUE, true).values()
        .forEach(run -> writes.add(run.all));
    return CompletableFuture.allOf(writes.toArray(CompletableFuture<?>[]::new));
  }

  private static <T> Callable<T> checked(String path, Callable<T> operation) {
    return Paths.isValid(path) ? operation : () -> {
      throw new MetadataStoreException("the path " + path + " has an empty or relative name");
    };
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
