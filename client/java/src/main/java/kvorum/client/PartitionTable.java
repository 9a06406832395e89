package kvorum.client;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import kvorum.client.ClientSession.Moment;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.NodeProgress;

/**
 * Tracks a node's grants, and decides which callback each partition needs next. It reads no clock.
 * A time of type long is that of {@link Moment#nanos}. Owned by Ownership. Not thread-safe.
 */
final class PartitionTable {
  /**
   * The queue in which a partition waits. The first five are for callbacks. A prepared partition
   * becomes ready when the node has the capacity to open it, unless it is only a standby.
   */
  enum Step { CLOSE, OPEN, CANCEL, PREPARE, PREPARE_STANDBY, PREPARED, READY, STANDBY }

  // Each group has its own slots, and its earlier steps take precedence.
  static final List<Step> SERVING = List.of(Step.CLOSE, Step.OPEN);
  static final List<Step> PREPARING = List.of(Step.CANCEL, Step.PREPARE, Step.PREPARE_STANDBY);

  /** A node reports as many partitions ready as it can open in this time. */
  private static final long BATCH_NANOS = Duration.ofMillis(100).toNanos();
  /** After this time, the durations of earlier callbacks no longer count. */
  private static final long IDLE_NANOS = Duration.ofSeconds(1).toNanos();

  /** A running callback. An OPEN step that needs preparing calls onPrepare first. */
  record Task(Step step, Shard shard, Grant grant, long start, boolean needsPreparing) {}

  private record Key(String topic, int partition) {}

  /** A grant, until the application has finished with it. */
  private static final class Tenure {
    final Grant grant;
    final Shard shard;
    final CompletableFuture<Void> loss = new CompletableFuture<>();
    FutureCopies lossCopies; // created on demand
    boolean isOpen; // onGained has returned
    boolean isLost;
    boolean hasClaim = true; // see endClaims
    Long revokedAt; // since when the controller has asked for its release

    Tenure(Grant grant, Shard shard) {
      this.grant = grant;
      this.shard = shard;
    }

    CompletableFuture<Void> copyLoss() {
      lossCopies = lossCopies == null ? new FutureCopies(loss) : lossCopies;
      return lossCopies.next();
    }

    boolean mustClose() {
      return isLost || revokedAt != null;
    }
  }

  /** One partition. At most one of its callbacks runs at a time. All but the key can be null. */
  private static final class Row {
    final Key key;
    Tenure current; // its opening has begun
    Tenure queued;
    Shard incoming;
    boolean isStandby; // incoming is only a standby
    Shard prepared; // onGained or onCancelled must follow
    Step step;

    Row(Key key) {
      this.key = key;
    }
  }

  private final int concurrency;
  private final boolean hasOnPrepare;
  /** Sorted, so that all libraries queue their callbacks in the same order. */
  private final Map<Key, Row> rows =
      new TreeMap<>(Comparator.comparing(Key::topic).thenComparingInt(Key::partition));
  private final Map<Step, Set<Row>> queues = new EnumMap<>(Step.class);
  private final Map<Row, Task> running = new HashMap<>();
  private final Set<Long> declinedTokens = new HashSet<>();
  private final Set<Shard> declinedShards = new HashSet<>();
  private final Map<String, Integer> partitionCounts = new HashMap<>();
  private final List<CompletableFuture<Void>> losses = new ArrayList<>();
  private Moment renewed; // null if no grant can expire
  private Duration validTime;
  // The openings since the last slow one or idle period.
  private long fastCount;
  private long fastNanos;
  private long lastOpened;

  PartitionTable(int concurrency, boolean hasOnPrepare) {
    this.concurrency = concurrency;
    this.hasOnPrepare = hasOnPrepare;
    for (Step step : Step.values()) {
      queues.put(step, new LinkedHashSet<>());
    }
  }

  boolean isEmpty() {
    return rows.isEmpty();
  }

  boolean hasOpenGrant() {
    return rows.values().stream()
        .anyMatch(row -> row.current != null && row.current.isOpen && !row.current.isLost);
  }

  Optional<Grant> find(String topic, int partition, Moment now) {
    return current(topic, partition, now).filter(each -> each.isOpen).map(each -> each.grant);
  }

  /** The controller grants a resized topic only after all claims on the old one have ended. */
  Optional<Grant> findFor(String topic, byte[] key, Moment now) {
    int count = partitionCounts.getOrDefault(topic, 0);
    return count == 0 ? Optional.empty() : find(topic, Router.partitionFor(key, count), now);
  }

  CompletableFuture<Void> lossOf(Grant grant, Moment now) {
    return current(grant.topic(), grant.partition(), now)
        .filter(tenure -> tenure.grant.equals(grant))
        .map(Tenure::copyLoss)
        .orElseGet(() -> CompletableFuture.completedFuture(null));
  }

  /** Returns the futures of the grants that have ended, for the caller to complete. */
  List<CompletableFuture<Void>> takeLosses() {
    var taken = List.copyOf(losses);
    losses.clear();
    return taken;
  }

  void add(Grant grant, int partitionCount) {
    var shard = new Shard(grant.topic(), grant.partition(), partitionCount);
    partitionCounts.put(grant.topic(), partitionCount);
    Row row = rowOf(shard);
    row.queued = new Tenure(grant, shard);
    schedule(row);
  }

  void loseIf(Predicate<Grant> isLost) {
    changeRows(row -> {
      if (row.queued != null && isLost.test(row.queued.grant)) {
        row.queued = null;
      }
      if (row.current != null && isLost.test(row.current.grant)) {
        lose(row.current);
      }
    });
  }

  void loseAll() {
    loseIf(grant -> true);
    setIncoming(Set.of(), Set.of());
  }

  /** All grants are lost {@code time} after {@code start}. */
  void setValidity(Moment start, Duration time) {
    renewed = start;
    validTime = time;
  }

  Duration timeLeft(Moment now) {
    return renewed == null ? ChronoUnit.FOREVER.getDuration() : renewed.leftOf(validTime, now);
  }

  void loseIfExpired(Moment now) {
    if (hasExpired(now)) {
      renewed = null;
      loseAll();
    }
  }

  /**
   * Sets the grants to release. An open one is served until its onLost begins. Returns how many of
   * them the node still holds.
   */
  long setRevoked(Set<Long> tokens, long now) {
    changeRows(row -> {
      if (row.queued != null && tokens.contains(row.queued.grant.token())) {
        row.queued = null;
      }
      if (row.current != null && !tokens.contains(row.current.grant.token())) {
        row.current.revokedAt = null;
      } else if (row.current != null && row.current.revokedAt == null) {
        row.current.revokedAt = now;
      }
    });
    return tenures().filter(tenure -> tenure.revokedAt != null).count();
  }

  /** Notes the claims that the controller no longer holds. */
  void endClaims(Predicate<Grant> hasEnded) {
    tenures()
        .filter(tenure -> hasEnded.test(tenure.grant))
        .forEach(tenure -> tenure.hasClaim = false);
  }

  /** Sets the partitions to prepare. One that changes between the two sets stays prepared. */
  void setIncoming(Set<Shard> incoming, Set<Shard> standbys) {
    Set<Shard> shards = new TreeSet<>(Shard.ORDER);
    shards.addAll(incoming);
    shards.addAll(standbys);
    changeRows(row -> {
      if (row.incoming != null && !shards.contains(row.incoming)) {
        row.incoming = null;
      }
    });
    for (Shard shard : shards) {
      if (!declinedShards.contains(shard)) {
        Row row = rowOf(shard);
        row.incoming = shard;
        row.isStandby = !incoming.contains(shard);
        schedule(row);
      }
    }
  }

  boolean hasWork(List<Step> group) {
    return nextRow(group) != null;
  }

  /** Returns the group's next task, or null. Pass it to finish or abandonIfEnded afterwards. */
  Task start(List<Step> group, Moment moment) {
    long now = moment.nanos();
    loseIfExpired(moment);
    Row row = nextRow(group);
    if (row == null) {
      return null;
    }
    Step step = row.step == Step.PREPARE_STANDBY ? Step.PREPARE : row.step;
    if (step == Step.OPEN) {
      row.current = row.queued;
      row.queued = null;
    } else if (step == Step.CLOSE) {
      lose(row.current);
    }
    boolean needsPreparing = step == Step.OPEN && hasOnPrepare && row.prepared == null;
    Task task = row.current == null
        ? new Task(step, step == Step.CANCEL ? row.prepared : row.incoming, null, now, false)
        : new Task(step, row.current.shard, row.current.grant, now, needsPreparing);
    running.put(row, task);
    row.prepared = null;
    enqueue(row, null);
    return task;
  }

  /** Ends an OPEN task after its onPrepare, if the grant has ended. Returns true if so. */
  boolean abandonIfEnded(Task task, Moment now) {
    loseIfExpired(now);
    Row row = rowOf(task.shard);
    if (!row.current.mustClose()) {
      return false;
    }
    running.remove(row);
    row.current = null;
    row.prepared = task.shard;
    schedule(row);
    return true;
  }

  void finish(Task task, boolean hasSucceeded, long now) {
    Row row = rowOf(task.shard);
    running.remove(row);
    if (task.step == Step.PREPARE && hasSucceeded) {
      row.prepared = task.shard;
    } else if (task.step == Step.PREPARE) {
      decline(row);
    } else if (task.step == Step.OPEN && hasSucceeded) {
      row.current.isOpen = true;
      noteOpening(task.start, now);
    } else {
      if (task.step == Step.OPEN) {
        declinedTokens.add(task.grant.token());
        lose(row.current);
      }
      row.current = null;
    }
    schedule(row);
  }

  void declinePreparationsBefore(long latestStart) {
    List<Row> late = startedBefore(PREPARING, latestStart);
    late.forEach(this::decline);
    if (late.size() == concurrency) {
      changeRows(row -> {
        if (row.step == Step.CANCEL || row.step == Step.PREPARE) { // a standby has no timeout
          decline(row);
        }
      });
    }
  }

  /** Returns a request that has the tokens and the progress. */
  ClaimPartitionsRequest.Builder report(long lease, long now) {
    queues.get(Step.PREPARED).stream().limit(Math.max(spareCapacity(now), 0)).toList()
        .forEach(row -> enqueue(row, Step.READY));
    var request = ClaimPartitionsRequest.newBuilder().addAllDeclinedTokens(declinedTokens);
    NodeProgress.Builder progress = request.getProgressBuilder();
    tenures().forEach(tenure -> {
      request.addHeldTokens(tenure.grant.token());
      if (tenure.isLost) {
        progress.addClosingTokens(tenure.grant.token());
      } else if (!tenure.isOpen) {
        progress.addOpeningTokens(tenure.grant.token());
      }
    });
    for (Row row : startedBefore(List.of(Step.OPEN), now - lease)) {
      progress.addStalledTokens(row.current.grant.token());
    }
    progress.setIsBlocked(startedBefore(SERVING, now - lease).size() == concurrency)
        .addAllReady(Shard.toSets(queues.get(Step.READY).stream().map(row -> row.incoming)))
        .setAcceptsStandbys(true)
        .addAllPreparedStandbys(
            Shard.toSets(queues.get(Step.STANDBY).stream().map(row -> row.incoming)))
        .addAllDeclined(Shard.toSets(declinedShards.stream()));
    return request;
  }

  /** Forgets the declines that the controller has received. */
  void acknowledge(ClaimPartitionsRequest request) {
    request.getDeclinedTokensList().forEach(declinedTokens::remove);
    declinedShards.removeAll(Shard.allOf(request.getProgress().getDeclinedList()));
  }

  /** Returns true if the next report has another ready partition. */
  boolean canPromote(long now) {
    return !queues.get(Step.PREPARED).isEmpty() && spareCapacity(now) > 0;
  }

  /**
   * Returns true if the node must let its lease expire. An onLost has one lease. An onGained is
   * reported after one lease, and the controller has another to cancel the moves that wait for it.
   * Only the claims that the controller still holds count.
   */
  boolean isStuck(long lease, long now) {
    List<Row> stalled = startedBefore(SERVING, now - 2 * lease);
    Collection<Row> blocked = stalled.size() == concurrency ? rows.values() : stalled;
    Stream<Tenure> overdue = blocked.stream().map(row -> row.current).filter(
        tenure -> tenure != null && tenure.revokedAt != null && now - tenure.revokedAt > lease);
    Stream<Tenure> closing =
        startedBefore(List.of(Step.CLOSE), now - lease).stream().map(row -> row.current);
    return Stream.concat(closing, overdue).anyMatch(tenure -> tenure.hasClaim);
  }

  private boolean hasExpired(Moment now) {
    return timeLeft(now).compareTo(Duration.ZERO) <= 0;
  }

  private Optional<Tenure> current(String topic, int partition, Moment now) {
    return Optional.ofNullable(rows.get(new Key(topic, partition)))
        .map(row -> row.current)
        .filter(tenure -> !tenure.isLost && !hasExpired(now));
  }

  private Stream<Tenure> tenures() {
    return rows.values().stream()
        .flatMap(row -> Stream.of(row.current, row.queued))
        .filter(Objects::nonNull);
  }

  private List<Row> startedBefore(List<Step> steps, long time) {
    return running.keySet().stream()
        .filter(row -> steps.contains(running.get(row).step) && time - running.get(row).start >= 0)
        .toList();
  }

  private void noteOpening(long start, long now) {
    if (now - start > BATCH_NANOS || now - lastOpened > IDLE_NANOS) {
      fastCount = 0;
      fastNanos = 0;
    }
    fastCount++;
    fastNanos += now - start;
    lastOpened = now;
  }

  /** The capacity quadruples in each round while openings are fast. */
  private long spareCapacity(long now) {
    long window = concurrency;
    if (now - lastOpened <= IDLE_NANOS) {
      long perSlot = BATCH_NANOS * fastCount / Math.max(fastNanos, 1);
      window = Math.min(window + 3 * fastCount, window * Math.max(perSlot, 1));
    }
    return window - startedBefore(SERVING, now).size() - queues.get(Step.CLOSE).size()
        - queues.get(Step.OPEN).size() - queues.get(Step.READY).size();
  }

  private Row rowOf(Shard shard) {
    return rows.computeIfAbsent(new Key(shard.topic(), shard.partition()), Row::new);
  }

  private Row nextRow(List<Step> group) {
    for (Step step : group) {
      if (!queues.get(step).isEmpty()) {
        return queues.get(step).iterator().next();
      }
    }
    return null;
  }

  private void changeRows(Consumer<Row> change) {
    List.copyOf(rows.values()).forEach(change.andThen(this::schedule));
  }

  private void lose(Tenure tenure) {
    tenure.isLost = true;
    losses.add(tenure.loss);
  }

  private void decline(Row row) {
    if (row.incoming != null) {
      declinedShards.add(row.incoming);
    }
    if (row.queued != null) {
      declinedTokens.add(row.queued.grant.token());
    }
    row.incoming = null;
    row.queued = null;
  }

  private void schedule(Row row) {
    if (!running.containsKey(row)) {
      enqueue(row, nextStep(row));
      if (row.step == null && row.current == null) {
        rows.remove(row.key);
      }
    }
  }

  private Step nextStep(Row row) {
    if (row.current != null) {
      return row.current.mustClose() ? Step.CLOSE : null;
    }
    Shard wanted = row.queued == null ? row.incoming : row.queued.shard;
    if (row.prepared != null && !row.prepared.equals(wanted)) {
      return Step.CANCEL;
    }
    if (wanted == null) {
      return null;
    }
    if (row.queued != null) {
      return Step.OPEN;
    }
    if (hasOnPrepare && row.prepared == null) {
      return row.isStandby ? Step.PREPARE_STANDBY : Step.PREPARE;
    }
    if (row.isStandby) {
      return Step.STANDBY;
    }
    return row.step == Step.READY ? Step.READY : Step.PREPARED;
  }

  private void enqueue(Row row, Step step) {
    if (row.step != null && row.step != step) {
      queues.get(row.step).remove(row);
    }
    if (step != null) {
      queues.get(step).add(row);
    }
    row.step = step;
  }
}
