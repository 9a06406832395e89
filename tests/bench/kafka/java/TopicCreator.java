import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.NullNode;
import java.util.Collections;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TopicExistsException;

/** Creates topics of one partition on all brokers, through a default Admin client. */
final class TopicCreator {
  private static final long TIMEOUT_NS = 180_000_000_000L;

  private final Wire wire = new Wire(Map.of());
  private final List<String> brokers;
  private final Admin admin;

  TopicCreator(List<String> brokers) {
    this.brokers = brokers;
    admin = Admin.create(Map.of("bootstrap.servers", String.join(",", brokers)));
  }

  /** REQUIRES: the name is new, so that only a retry of this call can find that it exists. */
  void create(String name) throws Exception {
    long start = System.nanoTime();
    while (true) {
      try {
        admin.createTopics(List.of(new NewTopic(name, 1, (short) brokers.size()))).all().get();
        return;
      } catch (ExecutionException e) {
        if (e.getCause() instanceof TopicExistsException) {
          return;
        }
        if (!(e.getCause() instanceof RetriableException) || hasTimedOut(start)) {
          throw e;
        }
      }
    }
  }

  /**
   * Creates a topic and then asks each broker for it. Returns the time until all have it, and
   * whether any broker lacked it when it was first asked.
   */
  Map<String, Object> createAndLook(String name) throws Exception {
    JsonNode request = Driver.JSON.valueToTree(Map.of(
        "topics", List.of(Map.of("name", name, "topicId", Uuid.ZERO_UUID.toString())),
        "allowAutoTopicCreation", false, "includeTopicAuthorizedOperations", false));
    Collections.rotate(brokers, 1);
    var unaware = new LinkedList<>(brokers);
    long start = System.nanoTime();
    create(name);
    for (boolean missed = false; !hasTimedOut(start); missed = true) {
      for (var broker = unaware.iterator(); broker.hasNext(); ) {
        JsonNode answer = Driver.JSON.valueToTree(
            wire.call(broker.next(), "Metadata", -1, request, NullNode.instance));
        if (answer.at("/topics/0/partitions/0/leaderId").asInt(-1) >= 0) {
          broker.remove();
        }
      }
      if (unaware.isEmpty()) {
        return Map.of("ms", (System.nanoTime() - start) / 1e6, "missed", missed);
      }
      Thread.sleep(1);
    }
    throw new TimeoutException(unaware + " did not learn of topic " + name);
  }

  private static boolean hasTimedOut(long start) {
    return System.nanoTime() - start > TIMEOUT_NS;
  }
}
