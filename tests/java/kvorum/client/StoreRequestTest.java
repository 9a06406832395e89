package kvorum.client;

import static kvorum.client.Fixtures.eventually;
import static kvorum.client.Fixtures.failureOf;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.putOf;
import static kvorum.v1.Common.Consistency.CONSISTENCY_LOCAL;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import kvorum.v1.Common.Position;
import kvorum.v1.Common.ReadOptions;
import kvorum.v1.EntryOuterClass.GetEntriesResponse;
import kvorum.v1.EntryOuterClass.PutEntryResponse;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Stream.SubscribeRequest;
import kvorum.v1.Stream.SubscribeResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the store's requests, and responses that a current cluster cannot give on demand. */
public class StoreRequestTest {
  private static final Position SINCE = parse(Position.class, "generation: 1 offset: 9");

  @RegisterExtension final ScriptedController node = new ScriptedController();

  private Kvorum kv() {
    return Kvorum.using(node.client);
  }

  private Batch firstBatch() {
    var first = new CompletableFuture<Batch>();
    try (var watch = kv().watchBatches("", first::complete)) {
      return first.join();
    }
  }

  private SubscribeRequest subscription(int index) {
    eventually(() -> node.requests.size() > index);
    return (SubscribeRequest) node.requests.get(index);
  }

  @Test
  public void eachKeyHasItsOwnResult() {
    node.answer(parse(GetEntriesResponse.class, """
        results { entry { key: 'a' } } results { status { code: 5 reason: 'UNKNOWN_KEY' } }
        results { status { code: 7 reason: 'ENTRY_AUTHORIZATION_FAILED' } }"""));
    Lookup found = kv().getMany(List.of("a", "missing", "denied"));
    assertEquals(Set.of("a"), found.entries().keySet());
    assertEquals(Set.of("denied"), found.errors().keySet());
    assertEquals(ErrorReason.ENTRY_AUTHORIZATION_FAILED, found.errors().get("denied").reason());
  }

  @Test
  public void streamsBeginLikeReadsUnlessTheyBelongToBrokers() {
    node.answer(parse(PutEntryResponse.class, "header { applied { %s } }", SINCE),
        Status.PERMISSION_DENIED.asRuntimeException());
    node.client.putEntry(putOf("k"));
    try (var log = new CapturedLog()) {
      for (String request : List.of("", "broker_id: 1", "filter { hosted_by_node: 1 }")) {
        var subscribe = parse(SubscribeRequest.class, request);
        failureOf(new MetadataWatcher(node.client, subscribe, commit -> {}).start().ended());
      }
    }
    assertEquals(
        parse(ReadOptions.class, "consistency: CONSISTENCY_LINEARIZABLE min_position {%s}", SINCE),
        subscription(1).getStart());
    assertFalse(subscription(2).hasStart() || subscription(3).hasStart());
  }

  @Test
  public void onlyASnapshotThatNoLeaderHasConfirmedMayBeStale() {
    var snapshot = parse(SubscribeResponse.class, """
        updates { hello { snapshot_follows: true } }
        updates { snapshot_end { position { %s } } }""", SINCE);
    node.answer(Status.UNAVAILABLE.asRuntimeException());
    try (var log = new CapturedLog()) {
      var stale = CompletableFuture.supplyAsync(this::firstBatch, Thread::startVirtualThread);
      eventually(() -> node.requests.stream().anyMatch(request ->
          ((SubscribeRequest) request).getStart().getConsistency() == CONSISTENCY_LOCAL));
      node.answer(snapshot);
      assertTrue(stale.join().mayBeStale());
      assertFalse(firstBatch().mayBeStale());
    }
  }

  @Test
  public void watchFromAPositionResumesWithItsFilter() {
    node.answer(parse(SubscribeResponse.class, """
        updates { hello { start { %s } filter_id: 77 } }
        updates { commit { from: 9 to { generation: 1 offset: 12 } } }""", SINCE),
        Status.UNAVAILABLE.asRuntimeException());
    try (var watch = kv().watchBatches("", SINCE, batch -> {})) {
      assertTrue(subscription(0).getResumeAnyFilter() && subscription(0).getSkipEmptyCommits());
      assertFalse(subscription(1).getResumeAnyFilter());
      assertEquals(77, subscription(1).getResumeFilterId());
      assertEquals(12, subscription(1).getResumeFrom().getOffset());
    }
  }

  @Test
  public void watchFromAPositionNeverTakesASnapshot() {
    Map.of("reset { reason: REASON_GENERATION }", ErrorReason.GENERATION_MISMATCH,
        "reset { reason: REASON_COMPACTED }", ErrorReason.POSITION_OUT_OF_RANGE,
        "reset { reason: REASON_FILTER }", ErrorReason.POSITION_OUT_OF_RANGE,
        "snapshot_end { position { " + SINCE + " } }", ErrorReason.POSITION_OUT_OF_RANGE
    ).forEach((update, reason) -> {
      node.answers.clear();
      node.answer(parse(SubscribeResponse.class,
          "updates { hello { snapshot_follows: true } } updates { %s }", update));
      try (var log = new CapturedLog(); var watch = kv().watchBatches("", SINCE, batch -> {})) {
        assertEquals(reason, ((KvorumException) failureOf(watch.ended())).reason());
      }
    });
  }
}
