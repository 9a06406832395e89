package kvorum.client;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import kvorum.client.ClientSession.Moment;

/** Guards a node's PartitionTable, and runs its callbacks. Owned by BasicNode. Thread-safe. */
final class Ownership {
  /** Waits use a clock that stops while the machine sleeps. */
  private static final Duration LONGEST_WAIT = Duration.ofMillis(200);

  /** A thread that runs the callbacks of one group. */
  private final class Slot {
    final List<PartitionTable.Step> group;
    final Worker worker;
    PartitionTable.Task task; // null between tasks; guarded by Ownership.this

    Slot(List<PartitionTable.Step> group) {
      this.group = group;
      String name = group == PartitionTable.SERVING ? "kvorum-callbacks" : "kvorum-prepare";
      worker = new Worker(name, () -> work(this));
    }
  }

  private final NodeOptions options;
  private final Consumer<Throwable> onProgress;
  private final Worker expiry = new Worker("kvorum-expiry", this::watchExpiry);
  private final List<Slot> slots = new ArrayList<>();
  private Consumer<Worker> starter;
  private final PartitionTable table;
  private boolean closed;
  volatile boolean hasExitedInCallback;

  /** {@code onProgress} follows each callback, with an Error or the cause of a failed opening. */
  Ownership(NodeOptions options, Consumer<Throwable> onProgress) {
    this.options = options;
    this.onProgress = onProgress;
    table = new PartitionTable(options.concurrency, options.onPrepare != null);
    for (int i = 0; i < options.concurrency; i++) {
      slots.add(new Slot(PartitionTable.SERVING));
      if (options.onPrepare != null) {
        slots.add(new Slot(PartitionTable.PREPARING));
      }
    }
  }

  /** Passes each worker to {@code startWorker}. */
  synchronized void start(Consumer<Worker> startWorker) {
    starter = startWorker;
    starter.accept(expiry);
    slots.forEach(slot -> starter.accept(slot.worker));
  }

  /** Calls {@code action} with the lock held, and then signals the losses and wakes the workers. */
  <T> T apply(Function<PartitionTable, T> action) {
    T result;
    List<CompletableFuture<Void>> losses;
    synchronized (this) {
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

  /** Ends all grants and preparations, and waits for the callbacks. */
  void close() {
    change(locked -> {
      closed = true;
      locked.loseAll();
    });
    while (!Times.await(this, Times.after(LONGEST_WAIT), this::isFinished)) {
      replaceExitingWorkers();
    }
    expiry.join();
    apply(locked -> List.copyOf(slots)).forEach(slot -> slot.worker.join());
  }

  /** Signals the losses on time, even if all workers are busy. */
  private void watchExpiry() {
    Duration wait;
    do {
      replaceExitingWorkers();
      wait = apply(locked -> {
        locked.loseIfExpired(Moment.now());
        return Times.min(locked.timeLeft(Moment.now()), LONGEST_WAIT);
      });
    } while (!Times.await(this, Times.after(wait), () -> closed));
  }

  /**
   * Treats a callback that has called System.exit as failed, so that a shutdown hook can still
   * close the other partitions.
   */
  private void replaceExitingWorkers() {
    change(locked -> {
      for (int i = 0; i < slots.size(); i++) {
        Slot slot = slots.get(i);
        if (slot.worker.isExiting()) {
          if (slot.task != null) {
            hasExitedInCallback = true;
            locked.finish(slot.task, false, System.nanoTime());
          }
          slots.set(i, new Slot(slot.group));
          starter.accept(slots.get(i).worker);
        }
      }
    });
  }

  private void work(Slot slot) {
    List<PartitionTable.Step> group = slot.group;
    while (!isFinished()) {
      Times.await(
          this, Times.after(Duration.ofDays(1)), () -> table.hasWork(group) || isFinished());
      PartitionTable.Task task = apply(locked -> {
        slot.task = locked.start(group, Moment.now());
        return slot.task;
      });
      if (task != null) {
        Throwable failure = run(slot, task);
        boolean matters = task.step() == PartitionTable.Step.OPEN || failure instanceof Error;
        onProgress.accept(matters ? failure : null);
      }
    }
  }

  private synchronized boolean isFinished() {
    return closed && table.isEmpty();
  }

  /** Runs the callbacks of a task, and finishes it. Returns the cause of a failure, or null. */
  private Throwable run(Slot slot, PartitionTable.Task task) {
    Throwable failure = null;
    if (task.needsPreparing()) {
      failure = call("onPrepare", options.onPrepare, task.shard());
      if (failure == null && apply(locked -> {
        slot.task = locked.abandonIfEnded(task, Moment.now()) ? null : task;
        return slot.task == null;
      })) {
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
    change(locked -> {
      slot.task = null;
      locked.finish(task, hasSucceeded, System.nanoTime());
    });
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
