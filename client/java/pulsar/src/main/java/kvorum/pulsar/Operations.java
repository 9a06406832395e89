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
 * Runs blocking operations on a pool of threads. An operation waits for the earlier writes of its
 * path, because ZooKeeper keeps the order of a client's calls. Owned by the store. Thread-safe.
 */
final class Operations implements AutoCloseable {
  private static final int THREAD_COUNT = 64;

  private final ThreadPoolExecutor threads = new ThreadPoolExecutor(THREAD_COUNT, THREAD_COUNT,
      1, TimeUnit.MINUTES, new LinkedBlockingQueue<>(), task -> {
        var thread = new Thread(task, "kvorum-pulsar-call");
        thread.setDaemon(true);
        return thread;
      });
  private final Executor callbacks;
  private final Map<String, CompletableFuture<Void>> lastWrites = new ConcurrentHashMap<>();
  private final Set<CompletableFuture<?>> unfinished = ConcurrentHashMap.newKeySet();

  /** The futures complete on {@code callbacks}, so that Pulsar's code cannot block the pool. */
  Operations(Executor callbacks) {
    this.callbacks = callbacks;
    threads.allowCoreThreadTimeOut(true);
  }

  <T> CompletableFuture<T> read(String path, Callable<T> operation) {
    return runAfter(lastWrites.get(path), operation, () -> {});
  }

  <T> CompletableFuture<T> write(String path, Callable<T> operation) {
    var done = new CompletableFuture<Void>();
    return runAfter(lastWrites.put(path, done), operation, () -> {
      lastWrites.remove(path, done);
      done.complete(null);
    });
  }

  /** Runs an operation that depends on no earlier one. */
  <T> CompletableFuture<T> run(Callable<T> operation) {
    return runAfter(null, operation, () -> {});
  }

  /** Fails the unfinished operations. A write among them may still be applied. */
  @Override
  public void close() {
    threads.shutdownNow();
    unfinished.forEach(result -> result.completeExceptionally(new AlreadyClosedException()));
  }

  private <T> CompletableFuture<T> runAfter(
      CompletableFuture<Void> earlier, Callable<T> operation, Runnable onEnd) {
    var result = new CompletableFuture<T>();
    unfinished.add(result);
    result.whenComplete((value, failure) -> unfinished.remove(result));
    Runnable start = () -> execute(threads, result, () -> {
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
