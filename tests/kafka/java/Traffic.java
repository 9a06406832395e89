import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Runs an acks=all producer that writes numbers to one topic, and a transactional copier that
 * copies them to a second topic. At the end it reads both topics and counts what is wrong.
 */
final class Traffic {
  private static final Duration POLL = Duration.ofMillis(200);
  private static final Duration FINISH_TIMEOUT = Duration.ofMinutes(3);

  private final String servers;
  private final Map<String, Object> client;
  private final String source;
  private final String copy;
  private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
  private final Map<TopicPartition, Long> copiedUpTo = new ConcurrentHashMap<>();
  private final AtomicLong failedSends = new AtomicLong();
  private final AtomicLong longestWaitNanos = new AtomicLong();
  private final AtomicLong copied = new AtomicLong();
  private final AtomicLong copierRestarts = new AtomicLong();
  private final ScheduledExecutorService pacer = Executors.newSingleThreadScheduledExecutor();
  private final KafkaProducer<String, String> producer;
  private final Thread copier = new Thread(this::copyUntilStopped);
  private volatile boolean stopped;

  Traffic(String servers, Map<String, Object> client, String source, String copy,
      int recordsPerSecond) {
    this.servers = servers;
    this.client = client;
    this.source = source;
    this.copy = copy;
    producer = newProducer(Map.of());
    var next = new AtomicLong();
    pacer.scheduleWithFixedDelay(() -> {
      for (int i = 0; i < recordsPerSecond / 10; i++) {
        send(Long.toString(next.getAndIncrement()));
      }
    }, 0, 100, TimeUnit.MILLISECONDS);
    copier.start();
  }

  Map<String, Object> progress() {
    return Map.of("acknowledged", acknowledged.size(), "failed_sends", failedSends.get(),
        "copied", copied.get(), "copier_restarts", copierRestarts.get());
  }

  /** Returns the longest time for which a record has waited since the last call, in seconds. */
  double takeLongestWait() {
    return longestWaitNanos.getAndSet(0) / 1e9;
  }

  /** Stops the producer, lets the copier catch up, and checks both topics. */
  Map<String, Object> finish() throws InterruptedException {
    pacer.shutdown();
    pacer.awaitTermination(FINISH_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    producer.close(FINISH_TIMEOUT);
    Instant deadline = Instant.now().plus(FINISH_TIMEOUT);
    var sourceRecords = readAll(source);
    while (!sourceRecords.stream().allMatch(this::isCopied) && Instant.now().isBefore(deadline)) {
      copier.join(POLL.toMillis());
    }
    stopped = true;
    copier.join(FINISH_TIMEOUT.toMillis());
    List<String> written = sourceRecords.stream().map(ConsumerRecord::value).toList();
    List<String> copies = readAll(copy).stream().map(ConsumerRecord::value).toList();
    var result = new TreeMap<>(progress());
    result.put("violations", Map.of(
        "lost", missing(acknowledged, written),
        "duplicated", written.size() - new HashSet<>(written).size(),
        "not_copied", missing(written, copies),
        "only_in_copy", missing(copies, written),
        "copied_twice", copies.size() - new HashSet<>(copies).size()));
    return result;
  }

  private static int missing(Collection<String> expected, Collection<String> found) {
    var rest = new HashSet<>(expected);
    found.forEach(rest::remove);
    return rest.size();
  }

  private boolean isCopied(ConsumerRecord<String, String> record) {
    var partition = new TopicPartition(record.topic(), record.partition());
    return record.offset() < copiedUpTo.getOrDefault(partition, 0L);
  }

  private void send(String value) {
    long start = System.nanoTime();
    producer.send(new ProducerRecord<>(source, value, value), (metadata, error) -> {
      longestWaitNanos.accumulateAndGet(System.nanoTime() - start, Math::max);
      if (error == null) {
        acknowledged.add(value);
      } else {
        failedSends.incrementAndGet();
      }
    });
  }

  /** After an error, new clients fence the old ones and resume from the committed offsets. */
  private void copyUntilStopped() {
    while (!stopped) {
      var output = newProducer(Map.of("transactional.id", "copier"));
      try (var input = newConsumer(Map.of("group.id", "copier", "group.instance.id", "copier"))) {
        output.initTransactions();
        input.subscribe(List.of(source));
        while (!stopped) {
          copyOnce(input, output);
        }
      } catch (KafkaException | IllegalStateException e) {
        e.printStackTrace();
        copierRestarts.incrementAndGet();
      } finally {
        output.close(Duration.ZERO);
      }
    }
  }

  private void copyOnce(KafkaConsumer<String, String> input, KafkaProducer<String, String> output) {
    var records = input.poll(POLL);
    if (!records.isEmpty()) {
      output.beginTransaction();
      records.forEach(one -> output.send(new ProducerRecord<>(copy, one.key(), one.value())));
      output.sendOffsetsToTransaction(records.nextOffsets(), input.groupMetadata());
      output.commitTransaction();
      copied.addAndGet(records.count());
    }
    input.assignment().forEach(partition -> copiedUpTo.put(partition, input.position(partition)));
  }

  /** Reads committed records up to the high watermark, so it waits for open transactions. */
  private List<ConsumerRecord<String, String>> readAll(String topic) {
    var records = new ArrayList<ConsumerRecord<String, String>>();
    try (var reader = newConsumer(Map.of());
        var uncommitted = newConsumer(Map.of("isolation.level", "read_uncommitted"))) {
      var partitions = reader.partitionsFor(topic).stream()
          .map(info -> new TopicPartition(topic, info.partition())).toList();
      var ends = uncommitted.endOffsets(partitions);
      reader.assign(partitions);
      Instant deadline = Instant.now().plus(FINISH_TIMEOUT);
      while (partitions.stream().anyMatch(one -> reader.position(one) < ends.get(one))) {
        if (Instant.now().isAfter(deadline)) {
          throw new IllegalStateException("could not read " + topic + " up to " + ends);
        }
        reader.poll(POLL).forEach(records::add);
      }
    }
    return records;
  }

  private KafkaProducer<String, String> newProducer(Map<String, Object> extra) {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", servers,
        "acks", "all", "enable.idempotence", true, "linger.ms", 50, "request.timeout.ms", 10_000));
    settings.putAll(client);
    settings.putAll(extra);
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  private KafkaConsumer<String, String> newConsumer(Map<String, Object> extra) {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", servers,
        "isolation.level", "read_committed", "auto.offset.reset", "earliest",
        "enable.auto.commit", false, "request.timeout.ms", 10_000));
    settings.putAll(client);
    settings.putAll(extra);
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }
}
