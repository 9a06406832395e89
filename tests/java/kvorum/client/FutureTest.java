package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static kvorum.client.Fixtures.eventually;
import static kvorum.client.Fixtures.failureOf;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.putOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import kvorum.client.KvorumException.Outcome;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryResponse;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Metadata.AwaitAppliedResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the calls that return futures. */
public class FutureTest {
  private static final Object LOST = Status.UNAVAILABLE.asRuntimeException();

  @RegisterExtension final LocalCluster cluster = new LocalCluster();
  @RegisterExtension final ScriptedController node = new ScriptedController();

  private static <T> T resultOf(Future<T> future) throws Exception {
    return future.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
  }

  private static KvorumException errorOf(Future<?> future) {
    return (KvorumException) failureOf(future);
  }

  @Test
  public void callsHaveTheResultsOfBlockingOnes() throws Exception {
    cluster.start(1);
    Kvorum kv = Kvorum.using(cluster.client).inNamespace("futures");
    AsyncKvorum async = kv.async();
    long version = resultOf(async.put("k", "1"));
    assertEquals(version, kv.get("k").orElseThrow().version());
    assertEquals(kv.get("k"), resultOf(async.get("k")));
    assertEquals(ErrorReason.INVALID_UPDATE_VERSION,
        errorOf(async.put("k", "2", new PutOptions().expectedVersion(0))).reason());
    assertEquals(ErrorReason.INVALID_REQUEST, errorOf(async.put("\ud800", "")).reason());
    version = resultOf(async.put("k", "2", new PutOptions().expectedWrites(1)));
    assertEquals(version, resultOf(async.stat("k")).orElseThrow().version());
    var done = resultOf(kv.transaction().put("other", "").commitAsync());
    assertTrue(Positions.covers(cluster.client.lastPosition().orElseThrow(), done.position()));
    assertTrue(resultOf(async.delete("k", new DeleteOptions().expectedWrites(2))));
    assertFalse(resultOf(async.delete("k")));
    assertEquals(Optional.empty(), resultOf(async.get("k")));
    assertEquals(kv.get("other"), resultOf(async.get("k").thenApply(none -> kv.get("other"))));
  }

  @Test
  public void eachWriteIsAppliedOnceThroughAFailover() throws Exception {
    cluster.start(3);
    int leader = cluster.leader();
    Kvorum kv = Kvorum.using(cluster.client);
    List<CompletableFuture<Long>> puts =
        IntStream.range(0, 500).mapToObj(i -> kv.async().put("counter", "")).toList();
    resultOf(puts.get(0));
    cluster.kill(leader);
    for (CompletableFuture<Long> put : puts) {
      resultOf(put);
    }
    assertEquals(puts.size(), kv.stat("counter").orElseThrow().writeCount());
  }

  @Test
  public void retryKeepsItsIdAndCarriesItsAge() throws Exception {
    node.answer(LOST, PutEntryResponse.getDefaultInstance());
    resultOf(node.client.putEntryAsync(putOf("k")));
    var first = ((PutEntryRequest) node.requests.get(0)).getOptions();
    var retry = ((PutEntryRequest) node.requests.get(1)).getOptions();
    assertTrue(retry.hasFirstAttemptAgeMs());
    assertEquals(first, retry.toBuilder().clearFirstAttemptAgeMs().build());
  }

  @Test
  public void lostWriteIsUnknownAtItsTimeout() throws Exception {
    node.answer(PutEntryResponse.getDefaultInstance(), LOST);
    resultOf(node.client.putEntryAsync(putOf("connects")));
    var put = node.client.withTimeout(Duration.ofSeconds(1)).putEntryAsync(putOf("k"));
    assertEquals(Outcome.UNKNOWN, errorOf(put).outcome());
  }

  @Test
  public void cancelledCallIsNotRetried() {
    node.answer(LOST);
    var cancelled = node.client.putEntryAsync(putOf("cancelled"));
    eventually(() -> attemptsOf("cancelled") >= 2);
    cancelled.cancel(false);
    long before = attemptsOf("cancelled");
    var later = node.client.putEntryAsync(putOf("later"));
    eventually(() -> attemptsOf("later") >= 12);
    assertTrue(attemptsOf("cancelled") <= before + 1, "only an attempt in flight can arrive");
    node.client.endpoints.close();
    assertEquals(Outcome.UNKNOWN, errorOf(later).outcome());
    assertEquals(Code.CANCELLED, errorOf(node.client.putEntryAsync(putOf("closed"))).code());
  }

  @Test
  public void waitForBrokersContinuesAtTheNextLeader() throws Exception {
    String header = "header { propagation { outcome: OUTCOME_%s } }";
    node.answer(parse(PutEntryResponse.class, header, "LEADER_CHANGED"),
        parse(AwaitAppliedResponse.class, header, "APPLIED"));
    var put = parse(PutEntryRequest.class, "options { wait: WAIT_APPLIED_BY_ALL }");
    assertEquals(
        parse(PutEntryResponse.class, header, "APPLIED"), resultOf(node.client.putEntryAsync(put)));
  }

  private long attemptsOf(String key) {
    return node.requests.stream()
        .filter(request -> ((PutEntryRequest) request).getKey().equals(key)).count();
  }
}
