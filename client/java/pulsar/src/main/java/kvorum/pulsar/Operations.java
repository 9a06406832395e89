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
import java.util.concurrent.atomic.AtomicReference;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.MetadataStoreException.AlreadyClosedException;
import org.apache.pulsar.metadata.api.MetadataStoreException.BadVersionException;

/**
 * Runs blocking operations on pools of threads. An operation waits for the earlier writes of its
 * path, because ZooKeeper keeps the order of a client's calls. Owned by the store. Thread-safe.
 */
final class Operations implements AutoCloseable {
  private static final int THREAD_COUNT = 64;

  private final ThreadPoolExecutor threads = newPool();
  /** Behind a burst of new ephemeral nodes, their deletes would let the session reach its limit. */
  private final ThreadPoolExecutor deleters = newPool();
  private final Executor callbacks;
  /** Each completes with a time after which it has seen that the node exists, or with null. */
  private final Map<String, CompletableFuture<Long>> lastWrites = new ConcurrentHashMap<>();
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
    return runAfter(lastWrites.get(path), threads, operation, () -> {});
  }

  /**
   * A create fails without a call if the node has been seen while it waited for its turn. Pulsar
   * can start thousands of creates of one parent at once.
   */
  <T> CompletableFuture<T> put(String path, boolean isCreate, Callable<T> operation) {
    long issued = System.nanoTime();
    var done = new CompletableFuture<Long>();
    CompletableFuture<Long> earlier = lastWrites.put(path, done);
    var seenAfter = new AtomicReference<Long>();
    return runAfter(earlier, threads, () -> {
      Long known = earlier == null ? null : earlier.getNow(null);
      if (isCreate && known != null && known - issued > 0) {
        seenAfter.set(known);
        throw new BadVersionException(path + " already exists");
      }
      long start = System.nanoTime();
      try {
        T result = operation.call();
        seenAfter.set(start);
        return result;
      } catch (BadVersionException e) {
        seenAfter.set(isCreate ? start : null);
        throw e;
      }
    }, () -> endWrite(path, done, seenAfter.get()));
  }

  <T> CompletableFuture<T> delete(String path, Callable<T> operation) {
    var done = new CompletableFuture<Long>();
    return runAfter(
        lastWrites.put(path, done), deleters, operation, () -> endWrite(path, done, null));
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

  private void endWrite(String path, CompletableFuture<Long> done, Long seenAfter) {
    lastWrites.remove(path, done);
    done.complete(seenAfter);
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
