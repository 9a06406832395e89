import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.NullNode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.common.protocol.Errors;

/**
 * Sends requests to the active controller. It finds that controller with DescribeQuorum, because
 * KRaft logs a stack trace for every other request that an inactive controller receives.
 */
final class ControllerLink implements AutoCloseable {
  static final JsonNode DESCRIBE_QUORUM = Driver.JSON.valueToTree(Map.of("topics", List.of(Map.of(
      "topicName", "__cluster_metadata", "partitions", List.of(Map.of("partitionIndex", 0))))));

  private static final long TIMEOUT_MS = 300_000;
  private static final long MIN_PAUSE_MS = 5;
  private static final Set<Errors> RETRIED =
      Set.of(Errors.NOT_CONTROLLER, Errors.NOT_LEADER_OR_FOLLOWER, Errors.REQUEST_TIMED_OUT);

  private final Wire wire = new Wire(Map.of());
  private final List<String> addresses;
  private String leader;

  ControllerLink(List<String> addresses) {
    this.addresses = addresses;
  }

  /**
   * Returns the first answer of an active controller. The pause between attempts grows to 1% of the
   * time so far, so that retries neither slow a starting controller nor distort a measured time.
   */
  JsonNode call(String api, JsonNode body) throws Exception {
    long start = System.nanoTime();
    while (true) {
      if (leader == null) {
        leader = findLeader();
      }
      JsonNode answer = leader == null ? null : tryCall(leader, api, body);
      if (answer != null) {
        return answer;
      }
      leader = null;
      long elapsedMs = (System.nanoTime() - start) / 1_000_000;
      if (elapsedMs > TIMEOUT_MS) {
        throw new TimeoutException("no controller executed " + api);
      }
      Thread.sleep(Math.max(MIN_PAUSE_MS, elapsedMs / 100));
    }
  }

  private String findLeader() throws Exception {
    for (String address : addresses) {
      if (tryCall(address, "DescribeQuorum", DESCRIBE_QUORUM) != null) {
        return address;
      }
    }
    return null;
  }

  /** Returns null if the controller is down or inactive. */
  private JsonNode tryCall(String address, String api, JsonNode body) throws Exception {
    JsonNode answer = Driver.JSON.valueToTree(wire.call(address, api, -1, body, NullNode.instance));
    boolean failed = answer.has("disconnected") || answer.findValues("errorCode").stream()
        .anyMatch(code -> RETRIED.contains(Errors.forCode(code.shortValue())));
    return failed ? null : answer;
  }

  @Override
  public void close() {
    addresses.forEach(wire::disconnect);
  }
}
