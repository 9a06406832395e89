import com.fasterxml.jackson.databind.JsonNode;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends one record after another with acks=all, and times each. */
final class ProducerProbe {
  private static final int WARM_UP_RECORDS = 50;

  private final KafkaProducer<String, String> producer;
  private final ProducerRecord<String, String> record;
  private final FutureTask<Double> longestWait = new FutureTask<>(this::sendUntilFinished);
  private volatile boolean finishing;

  /** Returns after the warm-up. */
  ProducerProbe(List<String> brokers, String topic, JsonNode properties) throws Exception {
    var settings = new HashMap<String, Object>(
        Map.of("bootstrap.servers", String.join(",", brokers), "acks", "all"));
    properties.properties().forEach(one -> settings.put(one.getKey(), one.getValue().asText()));
    producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    record = new ProducerRecord<>(topic, "x".repeat(100));
    for (int i = 0; i < WARM_UP_RECORDS; i++) {
      producer.send(record).get();
    }
    new Thread(longestWait).start();
  }

  /** Waits until a record sent after this call is acknowledged. Returns the longest wait in ms. */
  double finish() throws Exception {
    finishing = true;
    try (producer) {
      return longestWait.get();
    }
  }

  private double sendUntilFinished() throws Exception {
    long longest = 0;
    boolean isLast;
    do {
      isLast = finishing;
      long start = System.nanoTime();
      producer.send(record).get();
      longest = Math.max(longest, System.nanoTime() - start);
    } while (!isLast);
    return longest / 1e6;
  }
}
