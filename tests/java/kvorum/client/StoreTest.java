package kvorum.client;

import static kvorum.client.Fixtures.failureOf;
import static kvorum.client.Fixtures.next;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import kvorum.v1.Common.Position;
import kvorum.v1.EntryOuterClass.AlterEntryLimitsRequest;
import kvorum.v1.EntryOuterClass.DeleteEntriesRequest;
import kvorum.v1.EntryOuterClass.PutExpiringEntryRequest;
import kvorum.v1.Error.ErrorReason;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the parts of the store that the comparison with a model in tests/store does not reach. */
public class StoreTest {
  @RegisterExtension final LocalCluster cluster = new LocalCluster();
  private final BlockingQueue<Batch> batches = new LinkedBlockingQueue<>();

  private Kvorum start(int size) throws Exception {
    cluster.start(size);
    cluster.leader();
    return Kvorum.using(cluster.client).inNamespace("store");
  }

  private List<String> nextEvents() throws InterruptedException {
    return next(batches).events().stream()
        .map(event -> event.type() + " " + event.entry().key()).toList();
  }

  @Test
  public void entryExpiresAndTheWatchReportsIt() throws Exception {
    Kvorum kv = start(1);
    try (var watch = kv.watchBatches("", batches::add)) {
      assertEquals(List.of(), nextEvents());
      kv.put("long", "", new PutOptions().ttl(Duration.ofHours(1)));
      kv.put("short", "", new PutOptions().ttl(Duration.ofSeconds(1)));
      assertEquals(List.of(List.of("PUT long"), List.of("PUT short"), List.of("DELETE short")),
          List.of(nextEvents(), nextEvents(), nextEvents()));
      assertEquals(3600, kv.stat("long").orElseThrow().expiresIn().orElseThrow().toSeconds(), 60);
    }
  }

  @Test
  public void guardCoversEveryKindOfWrite() throws Exception {
    Kvorum kv = start(1);
    kv.put("a/1", "kept");
    HeldLock lock = kv.lock("job", Duration.ofMinutes(5)).acquire();
    Kvorum guarded = kv.guardedBy(lock);
    lock.release();
    for (Runnable write : List.<Runnable>of(
        () -> guarded.put("a/1", "", new PutOptions().ttl(Duration.ofHours(1))),
        () -> guarded.delete("a/1", new DeleteOptions().expectedWrites(1)),
        () -> guarded.deleteRange(Range.prefix("a/")),
        () -> guarded.deletePrefix("a/"),
        () -> guarded.transaction().delete("a/1").commit())) {
      assertEquals(ErrorReason.LOCK_NOT_HELD, refusal(write).reason());
    }
    assertEquals("kept", kv.get("a/1").orElseThrow().text());
  }

  @Test
  public void callsContinueBeyondOneRequest() throws Exception {
    Kvorum kv = start(1);
    List<String> keys = IntStream.range(0, 1200).mapToObj("k/%04d"::formatted).toList();
    for (List<String> half : List.of(keys.subList(0, 600), keys.subList(600, 1200))) {
      Transaction fill = kv.transaction();
      half.forEach(key -> fill.put(key, ""));
      fill.commit();
    }
    assertEquals(keys, List.copyOf(kv.getMany(keys).entries().keySet()));
    Page page = kv.scan(Range.prefix("k/"));
    kv.transaction().requireUnchanged(page).put("k/1199", "on the second page").commit();
    assertEquals(ErrorReason.INVALID_UPDATE_VERSION,
        refusal(() -> kv.transaction().requireUnchanged(page).put("x", "").commit()).reason());
    try (var lock = kv.lock("k/lock", Duration.ofMinutes(5)).acquire()) {
      assertEquals(1200, kv.deletePrefix("k/"));
      assertEquals(1, kv.count(Range.all()));
    }
  }

  @Test
  public void rawCallsReachTheirMethods() throws Exception {
    Kvorum kv = start(1);
    cluster.client.alterEntryLimits(parse(AlterEntryLimitsRequest.class,
        "scope: SCOPE_NAMESPACE namespace: 'store' max_entry_count: 1"));
    cluster.client.putExpiringEntry(
        parse(PutExpiringEntryRequest.class, "namespace: 'store' key: 'a' ttl { seconds: 3600 }"));
    assertEquals(ErrorReason.LIMIT_EXCEEDED, refusal(() -> kv.put("b", "")).reason());
    assertEquals(1, cluster.client.deleteEntries(
        parse(DeleteEntriesRequest.class, "range { namespace: 'store' }")).getDeletedCount());
  }

  @Test
  public void watchOfBatchesEndsInsteadOfSkipping() throws Exception {
    Kvorum kv = start(1);
    Position now = kv.scan(Range.all()).position();
    Position foreign = now.toBuilder().setGeneration(now.getGeneration() + 1).build();
    Position diverged = now.toBuilder().setEpoch(now.getEpoch() + 1).build();
    var thrown = new IllegalStateException("cannot apply");
    try (var log = new CapturedLog();
        var restored = kv.watchBatches("", foreign, batches::add);
        var truncated = kv.watchBatches("", diverged, batches::add);
        var failing = kv.watchBatches("", now, batch -> {
          throw thrown;
        })) {
      kv.put("k", "");
      assertEquals(ErrorReason.GENERATION_MISMATCH,
          ((KvorumException) failureOf(restored.ended())).reason());
      assertEquals(ErrorReason.POSITION_DISCARDED,
          ((KvorumException) failureOf(truncated.ended())).reason());
      assertSame(thrown, failureOf(failing.ended()));
      assertEquals(List.of(), List.copyOf(batches));
    }
  }

  @Test
  public void watchStartsDuringAnOutageWithTheClientsOwnWrites() throws Exception {
    Kvorum kv = start(3);
    int leader = cluster.leader();
    kv.put("k", "");
    IntStream.rangeClosed(1, 3).filter(id -> id != leader).forEach(cluster::kill);
    try (var log = new CapturedLog(); var watch = kv.watchBatches("", batches::add)) {
      assertEquals(List.of("PUT k"), nextEvents());
      assertTrue(log.contains("no leader has confirmed"));
    }
  }
}
