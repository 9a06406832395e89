package kvorum.client;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Tracks a node's grants, and runs its callbacks. Owned by BasicNode. Thread-safe. */
final class Ownership {
  /** Waits use a clock that stops while the machine sleeps. */
  private static final Duration LONGEST_WAIT = Duration.ofMillis(250);
  static final Supplier<Duration> FOREVER = () -> LONGEST_WAIT;

  private record Key(String topic, int partition) {}

  private static final class Slot {
    final Grant grant;
    boolean isStarted; // onGained was called
    boolean isOpen; // it has returned
    Long revokedNanos;

    Slot(Grant grant) {
      this.grant = grant;
    }

    Key key() {
      return new Key(grant.topic(), grant.partition());
    }
  }

  private final NodeOptions options;
  private final BiConsumer<Grant, RuntimeException> onFinished;
  private final Map<Key, Slot> current = new HashMap<>();
  private final Deque<Slot> opening = new ArrayDeque<>();
  private final Deque<Slot> closing = new ArrayDeque<>();
  private Supplier<Duration> timeLeft = FOREVER;
  private long taskStartNanos;
  private boolean closed;

  /** {@code onFinished} gets each closed grant with null, and each failed one with its cause. */
  Ownership(NodeOptions options, BiConsumer<Grant, RuntimeException> onFinished) {
    this.options = options;
    this.onFinished = onFinished;
  }

  /** Revokes the matching grants and adds new ones. All are lost when no time is left. */
  synchronized void update(
      Predicate<Grant> isRevoked, List<Grant> granted, Supplier<Duration> newTimeLeft) {
    revokeIfExpired(); // a late renewal must not revive a grant
    revokeIf(isRevoked);
    for (Grant grant : granted) {
      var slot = new Slot(grant);
      current.put(slot.key(), slot);
      opening.add(slot);
    }
    timeLeft = newTimeLeft;
    notifyAll();
  }

  /** Revokes everything. {@link #run} returns after the last callback. */
  synchronized void close() {
    closed = true;
    revokeIfExpired();
    notifyAll();
  }

  synchronized Optional<Grant> find(String topic, int partition) {
    revokeIfExpired();
    return Optional.ofNullable(current.get(new Key(topic, partition)))
        .filter(slot -> slot.isOpen)
        .map(slot -> slot.grant);
  }

  /** Returns the tokens of all grants that the application may still be using. */
  synchronized List<Long> heldTokens() {
    return Stream.concat(current.values().stream(), closing.stream())
        .map(slot -> slot.grant.token())
        .toList();
  }

  /** Returns true if one callback has delayed a revocation for longer than {@code limit}. */
  synchronized boolean isStuck(Duration limit) {
    return !closing.isEmpty() && System.nanoTime() - closing.peek().revokedNanos > limit.toNanos()
        && System.nanoTime() - taskStartNanos > limit.toNanos();
  }

  void run() {
    for (Runnable task = nextTask(); task != null; task = nextTask()) {
      task.run();
    }
  }

  private synchronized Runnable nextTask() {
    while (true) {
      revokeIfExpired();
      taskStartNanos = System.nanoTime();
      if (!closing.isEmpty()) {
        Slot revoked = closing.peek();
        return () -> finish(revoked);
      }
      if (closed) {
        return null;
      }
      Slot slot = opening.poll();
      if (slot == null) {
        Times.await(this, Times.after(Times.min(timeLeft.get(), LONGEST_WAIT)),
            () -> closed || !closing.isEmpty() || !opening.isEmpty());
      } else if (slot.revokedNanos == null) {
        slot.isStarted = true;
        return () -> open(slot);
      }
    }
  }

  private void revokeIf(Predicate<Grant> isRevoked) {
    for (Slot slot : List.copyOf(current.values())) {
      if (isRevoked.test(slot.grant)) {
        current.remove(slot.key());
        slot.revokedNanos = System.nanoTime();
        if (slot.isStarted) {
          closing.add(slot);
        }
      }
    }
  }

  private void revokeIfExpired() {
    if (closed || timeLeft.get().isNegative()) {
      revokeIf(grant -> true);
      timeLeft = FOREVER;
    }
  }

  private void open(Slot slot) {
    RuntimeException failure = runCallback("onGained", options.onGained, slot.grant);
    if (failure != null) {
      onFinished.accept(slot.grant, failure);
    }
    synchronized (this) {
      slot.isOpen = failure == null;
      if (!slot.isOpen) {
        current.remove(slot.key(), slot);
      }
    }
  }

  private void finish(Slot slot) {
    if (slot.isOpen) {
      runCallback("onLost", options.onLost, slot.grant);
    }
    synchronized (this) {
      closing.remove();
    }
    onFinished.accept(slot.grant, null);
  }

  private static RuntimeException runCallback(String name, Consumer<Grant> callback, Grant grant) {
    try {
      callback.accept(grant);
      return null;
    } catch (RuntimeException e) {
      Worker.LOG.log(Level.ERROR, name + " failed for " + grant, e);
      return e;
    }
  }
}
