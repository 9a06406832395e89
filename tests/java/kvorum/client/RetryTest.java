package kvorum.client;

import static kvorum.client.Fixtures.assertContains;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.putOf;
import static kvorum.client.Fixtures.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import google.rpc.ErrorDetails.ErrorInfo;
import google.rpc.ErrorDetails.RetryInfo;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.List;
import kvorum.client.KvorumException.Outcome;
import kvorum.v1.Common.WriteOptions;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.GetEntryResponse;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryResponse;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Metadata.AwaitAppliedRequest;
import kvorum.v1.Metadata.AwaitAppliedResponse;
import kvorum.v1.Quorum.AddVoterRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests retries and reported errors, for responses that a real cluster cannot give on demand. */
public class RetryTest {
  private static final Object LOST = Status.UNAVAILABLE.asRuntimeException();
  private static final Object PUT = PutEntryResponse.getDefaultInstance();

  @RegisterExtension final ScriptedController node = new ScriptedController();
  @RegisterExtension final ScriptedController other = new ScriptedController();

  private static Object notController(String... details) {
    return ScriptedController.error(
        Status.UNAVAILABLE, "NOT_CONTROLLER", "not_executed", "other_node", details);
  }

  @Test
  public void lostWriteIsSentAgainUnderTheSameId() {
    node.answer(LOST, PUT);
    node.client.putEntry(putOf("k"));
    node.client.putEntry(putOf("k"));
    assertEquals(optionsSent(0).getRequestId(), optionsSent(1).getRequestId());
    assertNotEquals(optionsSent(1).getRequestId(), optionsSent(2).getRequestId());
  }

  private WriteOptions optionsSent(int attempt) {
    return ((PutEntryRequest) node.requests.get(attempt)).getOptions();
  }

  @Test
  public void retryCarriesItsAge() {
    node.answer(LOST, PUT);
    node.client.putEntry(putOf("k"));
    assertFalse(optionsSent(0).hasFirstAttemptAgeMs());
    assertTrue(optionsSent(1).hasFirstAttemptAgeMs());
  }

  @Test
  public void lostWriteWithoutAnIdIsNotSentAgain() {
    node.answer(LOST);
    var error = refusal(() -> node.client.addVoter(AddVoterRequest.getDefaultInstance()));
    assertEquals(ErrorReason.OUTCOME_UNKNOWN, error.reason());
    assertEquals(Code.UNKNOWN, error.code());
    assertEquals(1, node.requests.size());
  }

  @Test
  public void lostWriteStaysUnknownWhileOnlyFollowersAnswer() {
    node.answer(PUT, LOST, notController());
    node.client.putEntry(putOf("connects"));
    var error = refusal(() -> node.client.withTimeout(Duration.ofSeconds(1)).putEntry(putOf("k")));
    assertEquals(Outcome.UNKNOWN, error.outcome());
    assertNotEquals(Code.UNAVAILABLE, error.code());
    assertTrue(node.requests.size() < 50, "it pauses between rounds");
  }

  @Test
  public void noRetryStartsJustBeforeTheDeadline() {
    var info = ErrorInfo.newBuilder().setDomain("kvorum").setReason("LEADER_NOT_AVAILABLE");
    info.putMetadata("outcome", "not_executed").putMetadata("retry", "same_node");
    var delay = RetryInfo.newBuilder();
    delay.getRetryDelayBuilder().setSeconds(9).setNanos(901_000_000);
    node.answer(
        PUT, ScriptedController.withDetails(Status.UNAVAILABLE, info.build(), delay.build()));
    node.client.putEntry(putOf("connects"));
    var error = refusal(() -> node.client.withTimeout(Duration.ofSeconds(10)).putEntry(putOf("k")));
    assertEquals(Outcome.NOT_EXECUTED, error.outcome());
    assertEquals(2, node.requests.size());
  }

  @Test
  public void leaderIsFoundWhereItIsAdvertised() {
    node.answer(notController("leader_id", "2", "leader_endpoint", "no address"),
        notController("leader_id", "2", "leader_endpoint", other.endpoint));
    other.answer(PUT);
    node.client.putEntry(putOf("k"));
    assertEquals(1, other.requests.size());
  }

  @Test
  public void refusalIsFinalAndOneLine() {
    Status status = Status.ABORTED.withDescription("a\nb\033[2J");
    node.answer(ScriptedController.error(status, "OF_TOMORROW", "not_executed", "no"));
    var error = refusal(() -> node.client.putEntry(putOf("k")));
    assertEquals("OF_TOMORROW: a?b?[2J", error.getMessage());
    assertEquals(Outcome.NOT_EXECUTED, error.outcome());
    assertEquals(1, node.requests.size());
  }

  @Test
  public void waitForBrokersGoesOnAtTheNextLeader() {
    String header = "header { propagation { outcome: OUTCOME_%s position { offset: 9 } } }";
    node.answer(parse(PutEntryResponse.class, header + " version: 8", "LEADER_CHANGED"),
        parse(AwaitAppliedResponse.class, header, "APPLIED"));
    var answer = node.client.putEntry(parse(PutEntryRequest.class,
        "options { wait: WAIT_APPLIED_BY_ALL wait_timeout { seconds: 30 } }"));
    assertEquals(parse(PutEntryResponse.class, header + " version: 8", "APPLIED"), answer);
    var asked = (AwaitAppliedRequest) node.requests.get(1);
    assertEquals(9, asked.getPosition().getOffset());
    assertEquals(15, asked.getWaitTimeout().getSeconds(), 14);
  }

  @Test
  public void localReadWaitsForWhatWasWritten() {
    node.answer(parse(PutEntryResponse.class, "header { applied { generation: 1 offset: 9 } }"),
        GetEntryResponse.getDefaultInstance());
    node.client.putEntry(putOf("k"));
    node.client.withReadsOfOwnWrites()
        .getEntry(parse(GetEntryRequest.class, "options { consistency: CONSISTENCY_LOCAL }"));
    assertContains("offset: 9", node.requests.get(1));
  }

  @Test
  public void nothingIsSentOfBadRequestsOrByInterruptedThreads() {
    assertContains("key has half", refusal(() -> node.client.putEntry(putOf("\ud800"))));
    assertEquals(ErrorReason.REQUEST_TOO_LARGE,
        refusal(() -> node.client.putEntry(putOf("k".repeat(5 << 20)))).reason());
    Thread.currentThread().interrupt();
    assertEquals(Code.CANCELLED, refusal(() -> node.client.putEntry(putOf("k"))).code());
    assertTrue(Thread.interrupted());
    assertEquals(List.of(), node.requests);
  }

  @Test
  public void endpointsAreReadAsPeopleWriteThem() {
    assertEquals(List.of("a:7400", "b:1", "[::1]:7400", "[::1]:2"),
        Endpoints.plaintext("\"a, b:1,,a:7400,[::1],[::1]:2\"\r\n").configured());
    for (String bad : List.of("", "a:0", "a:65536", "a:", "a b", "http://a:1", "u@a:1", "::1")) {
      assertThrows(IllegalArgumentException.class, () -> Endpoints.plaintext(bad), bad);
    }
  }
}
