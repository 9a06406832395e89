package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static kvorum.client.Fixtures.failureOf;
import static kvorum.client.Fixtures.getOf;
import static kvorum.client.Fixtures.next;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.putOf;
import static kvorum.client.Fixtures.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.Context;
import io.grpc.Status;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import kvorum.client.HeldController.Piped;
import kvorum.client.KvorumException.Outcome;
import kvorum.v1.Common.WriteOptions;
import kvorum.v1.EntryOuterClass.GetEntriesResponse;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.GetEntryResponse;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryResponse;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Pipeline.PipelinedResult;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests the rules of batching, with a controller that answers when the test says so. */
public class BatchingTest {
  @RegisterExtension final HeldController node = new HeldController();

  private static <T> T resultOf(Future<T> future) throws Exception {
    return future.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
  }

  /** Makes each later call the fourth. Real calls would time out and be retried meanwhile. */
  private void overlap() {
    Batcher batcher = node.client.endpoints.batcherOf(node.client.endpoints.configured().get(0));
    for (int i = 0; i < 3; i++) {
      batcher.writeGate.enter();
      batcher.getGate.enter();
    }
  }

  private CompletableFuture<PutEntryResponse> put(String key) {
    return node.client.putEntryAsync(putOf(key));
  }

  private static PipelinedResult.Builder written(long version) {
    return PipelinedResult.newBuilder()
        .setPutEntry(PutEntryResponse.newBuilder().setVersion(version));
  }

  private static WriteOptions optionsOf(Piped piped) {
    return piped.write().getPutEntry().getOptions();
  }

  @Test
  public void fourthOverlappingCallIsBatched() throws Exception {
    for (int i = 0; i < 3; i++) {
      put("single");
      next(node.puts);
    }
    put("fourth");
    assertEquals("fourth", next(node.piped).write().getPutEntry().getKey());
  }

  @Test
  public void optionTurnsBatchingOff() throws Exception {
    node.client.endpoints.withoutBatching();
    for (int i = 0; i < 8; i++) {
      put("single");
      next(node.puts);
    }
    assertEquals(0, node.piped.size());
  }

  @Test
  public void largeAndWaitingCallsStaySingle() throws Exception {
    overlap();
    node.client.putEntryAsync(
        putOf("large").toBuilder().setValue(ByteString.copyFrom(new byte[128 << 10])).build());
    assertEquals("large", next(node.puts).request().getKey());
    node.client.putEntryAsync(
        parse(PutEntryRequest.class, "key: 'waits' options { wait: WAIT_APPLIED_BY_ALL }"));
    assertEquals("waits", next(node.puts).request().getKey());
    node.client.getEntryAsync(parse(GetEntryRequest.class, "options { min_position {} }"));
    assertTrue(next(node.gets).request().getOptions().hasMinPosition());
  }

  @Test
  public void eachWriteHasItsOwnIdAndResult() throws Exception {
    overlap();
    var refused = put("refused");
    Piped first = next(node.piped);
    var blocking = new FutureTask<>(() -> node.client.putEntry(putOf("blocking")));
    new Thread(blocking).start();
    Piped second = next(node.piped);
    assertSame(first.replies(), second.replies());
    assertNotEquals(optionsOf(first).getRequestId(), optionsOf(second).getRequestId());
    second.answer(written(7));
    assertEquals(7, resultOf(blocking).getVersion());
    var error = ScriptedController.error(
        Status.ABORTED, "INVALID_UPDATE_VERSION", "not_executed", "read_again_first");
    first.answer(PipelinedResult.newBuilder().setFailure(PipelinedResult.Failure.newBuilder()
        .setCode(Status.Code.ABORTED.value())
        .setDetails(ByteString.copyFrom(error.getTrailers().get(KvorumException.DETAILS)))));
    assertEquals(
        ErrorReason.INVALID_UPDATE_VERSION, ((KvorumException) failureOf(refused)).reason());
  }

  @Test
  public void refusedPipelineIsNotTriedAgain() throws Exception {
    overlap();
    var put = put("k");
    Piped piped = next(node.piped);
    piped.replies().onError(ScriptedController.error(
        Status.UNAVAILABLE, "NOT_CONTROLLER", "not_executed", "other_node"));
    var single = next(node.puts);
    assertEquals(piped.write().getPutEntry(), single.request());
    single.answer(PutEntryResponse.getDefaultInstance());
    resultOf(put);
    put("later");
    assertEquals("later", next(node.puts).request().getKey());
  }

  @Test
  public void writeIsResentAfterARegularEnd() throws Exception {
    overlap();
    put("unanswered");
    Piped piped = next(node.piped);
    piped.replies().onCompleted();
    assertEquals(piped.write().getPutEntry(), next(node.puts).request());
    put("later");
    assertNotSame(piped.replies(), next(node.piped).replies());
  }

  @Test
  public void brokenPipelineMakesItsWritesRetryWithTheirAge() throws Exception {
    overlap();
    var answered = put("answered");
    Piped first = next(node.piped);
    put("lost"); // before the answer, so that the pipeline is never idle
    Piped lost = next(node.piped);
    first.answer(written(1));
    resultOf(answered);
    lost.replies().onError(Status.UNAUTHENTICATED.asRuntimeException());
    Piped retry = next(node.piped);
    assertEquals(optionsOf(lost).getRequestId(), optionsOf(retry).getRequestId());
    assertTrue(optionsOf(retry).hasFirstAttemptAgeMs());
  }

  @Test
  public void timeoutRetiresThePipelineAndSparesOtherWrites() throws Exception {
    overlap();
    var answered = put("answered");
    Piped first = next(node.piped);
    var patient = put("patient"); // before the answer, so that the pipeline is never idle
    Piped piped = next(node.piped);
    first.answer(written(1));
    resultOf(answered);
    var hasty = node.client.withTimeout(Duration.ofSeconds(1)).putEntryAsync(putOf("hasty"));
    assertTrue(next(node.piped).write().getTimeoutMs() <= 1000);
    assertEquals(Outcome.UNKNOWN, ((KvorumException) failureOf(hasty)).outcome());
    resultOf(piped.closed());
    piped.answer(written(2));
    assertEquals(2, resultOf(patient).getVersion());
    put("later");
    assertNotSame(piped.replies(), next(node.piped).replies());
  }

  @Test
  public void idlePipelineIsClosed() throws Exception {
    overlap();
    put("k");
    Piped piped = next(node.piped);
    piped.answer(written(1));
    resultOf(piped.closed());
  }

  @Test
  public void cancelledOrInterruptedWriteHasAnUnknownOutcome() throws Exception {
    overlap();
    for (boolean interrupts : List.of(true, false)) {
      var context = Context.ROOT.withCancellation();
      var call = new FutureTask<>(context.wrap(() -> {
        KvorumException error = refusal(() -> node.client.putEntry(putOf("k")));
        assertEquals(interrupts, Thread.interrupted());
        return error;
      }));
      var caller = new Thread(call);
      caller.start();
      next(node.piped);
      if (interrupts) {
        caller.interrupt();
      } else {
        context.cancel(null);
      }
      assertEquals(Outcome.UNKNOWN, resultOf(call).outcome());
      assertTrue(resultOf(call).getMessage().contains("CANCELLED"));
    }
  }

  @Test
  public void getsJoinOnlyLaterBatchesWithEqualOptions() throws Exception {
    overlap();
    node.client.getEntryAsync(getOf("found"));
    var first = next(node.getBatches);
    node.client.getEntryAsync(getOf("second"));
    next(node.getBatches);
    List<CompletableFuture<GetEntryResponse>> gets = List.of("found", "missing", "denied", "unread")
        .stream().map(key -> node.client.getEntryAsync(getOf(key))).toList();
    node.client.getEntryAsync(
        parse(GetEntryRequest.class, "key: 'local' options { consistency: CONSISTENCY_LOCAL }"));
    assertEquals(1, next(node.getBatches).request().getNamesCount());

    first.answer(parse(GetEntriesResponse.class, "results { entry { version: 1 } }"));
    var batch = next(node.getBatches);
    assertEquals(4, batch.request().getNamesCount());
    assertFalse(gets.get(0).isDone());
    batch.answer(parse(GetEntriesResponse.class, """
        header { node_id: 3 } results { entry { version: 2 } }
        results { status { code: 5 reason: 'UNKNOWN_KEY' } } results { status { code: 7 } }"""));
    assertEquals(parse(GetEntryResponse.class, "header { node_id: 3 } entry { version: 2 }"),
        resultOf(gets.get(0)));
    assertEquals(ErrorReason.UNKNOWN_KEY, ((KvorumException) failureOf(gets.get(1))).reason());
    assertEquals(Set.of("denied", "unread"), new HashSet<>(
        List.of(next(node.gets).request().getKey(), next(node.gets).request().getKey())));
  }

  @Test
  public void refusedGetManyIsNotTriedAgain() throws Exception {
    overlap();
    var served = node.client.getEntryAsync(getOf("served"));
    next(node.getBatches).answer(parse(GetEntriesResponse.class, "results { entry {} }"));
    resultOf(served);
    node.client.getEntryAsync(getOf("k"));
    next(node.getBatches).replies().onError(Status.UNIMPLEMENTED.asRuntimeException());
    assertEquals("k", next(node.gets).request().getKey());
    node.client.getEntryAsync(getOf("later"));
    assertEquals("later", next(node.gets).request().getKey());
  }
}
