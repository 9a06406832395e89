import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import org.apache.kafka.common.protocol.Errors;

/** A broker that only registers and sends heartbeats, on its own thread and connection. */
final class SimulatedBroker {
  private static final long HEARTBEAT_INTERVAL_MS = 2000; // as broker.heartbeat.interval.ms
  private static final long RETRY_PAUSE_MS = 1000;

  private final ControllerLink link;
  private final ObjectNode heartbeat = Driver.JSON.createObjectNode();
  private int unwantedFencings;
  private Exception failure;

  /** Returns when the broker is registered and unfenced. */
  SimulatedBroker(List<String> controllers, JsonNode registration) throws Exception {
    link = new ControllerLink(controllers, RETRY_PAUSE_MS);
    heartbeat.put("brokerId", registration.get("brokerId").asInt()).put("wantShutDown", false)
        .put("brokerEpoch", call("BrokerRegistration", registration).get("brokerEpoch").asLong());
    setFenced(false);
    new Thread(this::keepSession).start();
  }

  /** Returns when the controller has confirmed the state. */
  synchronized void setFenced(boolean fenced) throws Exception {
    heartbeat.put("wantFence", fenced);
    do {
      if (!fenced) {
        catchUp();
      }
    } while (isFencedAfterHeartbeat() != fenced);
  }

  /** Returns how often the controller reported this broker as fenced against its wish. */
  synchronized int unwantedFencings() {
    if (failure != null) {
      throw new IllegalStateException("a simulated broker failed: " + failure, failure);
    }
    return unwantedFencings;
  }

  private synchronized void keepSession() {
    try {
      while (true) {
        wait(HEARTBEAT_INTERVAL_MS);
        catchUp();
        if (isFencedAfterHeartbeat() && !heartbeat.get("wantFence").asBoolean()) {
          unwantedFencings++;
          setFenced(false);
        }
      }
    } catch (Exception e) {
      failure = e;
    }
  }

  /** A broker that reports an old offset is not unfenced, and gets no leaderships from Kvorum. */
  private void catchUp() throws Exception {
    JsonNode quorum = call("DescribeQuorum", ControllerLink.DESCRIBE_QUORUM);
    long committed = quorum.findValue("highWatermark").asLong();
    if (committed > 0) {
      heartbeat.put("currentMetadataOffset", committed - 1);
    }
  }

  private boolean isFencedAfterHeartbeat() throws Exception {
    return call("BrokerHeartbeat", heartbeat).get("isFenced").asBoolean();
  }

  private JsonNode call(String api, JsonNode body) throws Exception {
    JsonNode answer = link.call(api, body);
    Errors.forCode(answer.get("errorCode").shortValue()).maybeThrow();
    return answer;
  }
}
