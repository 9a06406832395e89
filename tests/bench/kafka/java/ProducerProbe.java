import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends one record after another to each partition with acks=all, and times each. */
final class ProducerProbe {
  private static final int WARM_UP_RECORDS = 50;

  private final KafkaProducer<String, String> producer;
  private final List<FutureTask<Double>> longestWaits = new ArrayList<>();
  private volatile boolean finishing;

  /** Returns after the warm-up. */
  ProducerProbe(List<String> brokers, String topic, JsonNode properties) throws Exception {
    var settings = new HashMap<String, Object>(
        Map.of("bootstrap.servers", String.join(",", brokers), "acks", "all"));
    properties.properties().forEach(one -> settings.put(one.getKey(), one.getValue().asText()));
    producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    for (var partition : producer.partitionsFor(topic)) {
      var record =
          new ProducerRecord<String, String>(topic, partition.partition(), null, "x".repeat(100));
      for (int i = 0; i < WARM_UP_RECORDS; i++) {
        producer.send(record).get();
      }
      longestWaits.add(new FutureTask<>(() -> sendUntilFinished(record)));
    }
    longestWaits.forEach(task -> new Thread(task).start());
  }

  /** Waits until a record sent after this call is acknowledged. Returns the longest wait in ms. */
  double finish() throws Exception {
    finishing = true;
    try (producer) {
      double longest = 0;
      for (var task : longestWaits) {
        longest = Math.max(longest, task.get());
      }
      return longest;
    }
  }

  private double sendUntilFinished(ProducerRecord<String, String> record) throws Exception {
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
