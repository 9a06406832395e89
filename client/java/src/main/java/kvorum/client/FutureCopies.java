package kvorum.client;

import java.util.ArrayDeque;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Gives each caller its own copy of a long-lived future, which it can cancel or time out. Unlike
 * {@link CompletableFuture#copy}, it keeps no copy that is done, or that its caller has dropped
 * without adding an action. A caller can therefore poll. Thread-safe.
 */
final class FutureCopies {
  /**
   * A copy is not told when anyOf or allOf takes it. It therefore stays strongly reachable for this
   * number of further calls, and its dependents are counted then.
   */
  private static final int RECENT_COUNT = 256;

  private final class Copy extends CompletableFuture<Void> {
    private volatile boolean hasStage;

    /** CompletableFuture calls this before it adds a dependent stage. */
    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      hasStage = true;
      keep(this);
      return new CompletableFuture<>();
    }

    boolean isUnused() {
      return isDone() || (!hasStage && getNumberOfDependents() == 0);
    }
  }

  private final CompletableFuture<Void> source;
  private final Set<Copy> reachable = Collections.newSetFromMap(new WeakHashMap<>());
  private final Queue<Copy> recent = new ArrayDeque<>();
  private final Set<Copy> kept = new HashSet<>();
  private int keptLimit = RECENT_COUNT;

  FutureCopies(CompletableFuture<Void> source) {
    this.source = source;
    source.whenComplete((unused, failure) -> completeAll(failure));
  }

  synchronized CompletableFuture<Void> next() {
    if (source.isDone()) {
      return source.copy();
    }
    var copy = new Copy();
    reachable.add(copy);
    recent.add(copy);
    if (recent.size() > RECENT_COUNT) {
      keep(recent.remove());
    }
    return copy;
  }

  private synchronized void keep(Copy copy) {
    if (!copy.isUnused() && kept.add(copy) && kept.size() > keptLimit) {
      kept.removeIf(Copy::isUnused);
      keptLimit = 2 * kept.size() + RECENT_COUNT;
    }
  }

  private void completeAll(Throwable failure) {
    List<Copy> copies;
    synchronized (this) {
      copies = List.copyOf(reachable);
      reachable.clear();
      recent.clear();
      kept.clear();
    }
    for (Copy copy : copies) {
      if (failure == null) {
        copy.complete(null);
      } else {
        copy.completeExceptionally(
            failure instanceof CompletionException ? failure : new CompletionException(failure));
      }
    }
  }
}
