package kvorum.client;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** Guards a node's PartitionTable, and runs its callbacks. Owned by BasicNode. Thread-safe. */
final class Ownership {
  /** Waits use a clock that stops while the machine sleeps. */
  private static final Duration LONGEST_WAIT = Duration.ofMillis(200);
  private static final Supplier<Duration> FOREVER = () -> LONGEST_WAIT;

  private final NodeOptions options;
  private final Consumer<Throwable> onProgress;
  private final List<Worker> workers = new ArrayList<>();
  private final PartitionTable table;
  private Supplier<Duration> timeLeft = FOREVER;
  private boolean closed;

  /** {@code onProgress} follows each callback, with an Error or the cause of a failed opening. */
  Ownership(NodeOptions options, Consumer<Throwable> onProgress) {
    this.options = options;
    this.onProgress = onProgress;
    table = new PartitionTable(options.concurrency, options.onPrepare != null);
    workers.add(new Worker("kvorum-expiry", this::watchExpiry));
    for (int i = 0; i < options.concurrency; i++) {
      workers.add(new Worker("kvorum-callbacks", () -> work(PartitionTable.SERVING)));
      if (options.onPrepare != null) {
        workers.add(new Worker("kvorum-prepare", () -> work(PartitionTable.PREPARING)));
      }
    }
  }

  List<Worker> workers() {
    return workers;
  }

  /**
   * Calls {@code action} with the lock held, and then signals the losses and starts the callbacks.
   * Expired grants end first, so a late renewal cannot revive them.
   */
  <T> T apply(Function<PartitionTable, T> action) {
    T result;
    List<CompletableFuture<Void>> losses;
    synchronized (this) {
      if (timeLeft.get().isNegative()) {
        timeLeft = FOREVER;
        table.loseAll();
      }
      result = action.apply(table);
      losses = table.takeLosses();
      if (closed || table.hasWork(PartitionTable.SERVING)
          || table.hasWork(PartitionTable.PREPARING)) {
        notifyAll();
      }
    }
    losses.forEach(loss -> loss.complete(null));
    return result;
  }

  void change(Consumer<PartitionTable> action) {
    apply(locked -> {
      action.accept(locked);
      return null;
    });
  }

  /** All grants are lost when no time is left. */
  synchronized void setTimeLeft(Supplier<Duration> newTimeLeft) {
    timeLeft = newTimeLeft;
  }

  /** Ends all grants and preparations, and waits for the callbacks. */
  void close() {
    change(locked -> {
      closed = true;
      locked.loseAll();
    });
    workers.forEach(Worker::join);
  }

  /** Signals the losses on time, even if all workers are busy. */
  private void watchExpiry() {
    Duration wait;
    do {
      wait = apply(locked -> Times.min(timeLeft.get(), LONGEST_WAIT));
    } while (!Times.await(this, Times.after(wait), () -> closed));
  }

  private void work(List<PartitionTable.Step> group) {
    while (!isFinished()) {
      Times.await(
          this, Times.after(Duration.ofDays(1)), () -> table.hasWork(group) || isFinished());
      PartitionTable.Task task = apply(locked -> locked.start(group, System.nanoTime()));
      if (task != null) {
        Throwable failure = run(task);
        boolean matters = task.step() == PartitionTable.Step.OPEN || failure instanceof Error;
        onProgress.accept(matters ? failure : null);
      }
    }
  }

  private synchronized boolean isFinished() {
    return closed && table.isEmpty();
  }

  /** Runs the callbacks of a task, and finishes it. Returns the cause of a failure, or null. */
  private Throwable run(PartitionTable.Task task) {
    Throwable failure = null;
    if (task.needsPreparing()) {
      failure = call("onPrepare", options.onPrepare, task.shard());
      if (failure == null && apply(locked -> locked.abandonIfEnded(task))) {
        return null;
      }
    }
    if (failure == null) {
      failure = switch (task.step()) {
        case OPEN -> call("onGained", options.onGained, task.grant());
        case CLOSE -> call("onLost", options.onLost, task.grant());
        case PREPARE -> call("onPrepare", options.onPrepare, task.shard());
        default -> call("onCancelled", options.onCancelled, task.shard());
      };
    }
    boolean hasSucceeded = failure == null;
    change(locked -> locked.finish(task, hasSucceeded, System.nanoTime()));
    return failure;
  }

  private static <T> Throwable call(String name, Consumer<T> callback, T argument) {
    try {
      callback.accept(argument);
      return null;
    } catch (Throwable e) {
      Worker.LOG.log(Level.ERROR, name + " failed for " + argument, e);
      return e;
    } finally {
      Thread.interrupted(); // a flag that the callback has left must not end this worker
    }
  }
}
