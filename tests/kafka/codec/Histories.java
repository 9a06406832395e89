import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.apache.kafka.common.message.KRaftVersionRecord;
import org.apache.kafka.common.message.SnapshotFooterRecord;
import org.apache.kafka.common.message.VotersRecord;
import org.apache.kafka.common.metadata.BrokerRegistrationChangeRecord;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.image.writer.ImageReWriter;
import org.apache.kafka.image.writer.ImageWriterOptions;
import org.apache.kafka.raft.Batch;
import org.apache.kafka.raft.VoterSet;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.MetadataVersion;

/**
 * Feeds random histories to the classes with which a broker loads metadata. Every way in which a
 * broker can reach an offset must give it the values of our own image.
 */
public final class Histories {
  private static final int SEEDS = 12;

  /** The histories must contain each of these, or they have stopped testing it. */
  private static final List<String> REQUIRED =
      List.of(
          "^RegisterBrokerRecord",
          "^UnregisterBrokerRecord",
          "^BrokerRegistrationChangeRecord",
          "^TopicRecord",
          "^RemoveTopicRecord",
          "^PartitionRecord",
          "^PartitionChangeRecord",
          "^ConfigRecord",
          "^ClientQuotaRecord",
          "^AccessControlEntryRecord",
          "^RemoveAccessControlEntryRecord",
          "^UserScramCredentialRecord",
          "^RemoveUserScramCredentialRecord",
          "^FeatureLevelRecord",
          "^ProducerIdsRecord",
          "^NoOpRecord",
          "^VotersRecord",
          " elr \\[\\d",
          " last \\[\\d",
          " adding \\[\\d",
          " removing \\[\\d",
          " leader -1 ",
          " RECOVERING",
          " stopping",
          "^replica .* in [1-9]",
          "^replica .* in LOST",
          "^BrokerRegistrationChangeRecord with directories",
          "^config TOPIC",
          "^config GROUP",
          "^config CLIENT_METRICS",
          "password=",
          "^quota \\{ip");

  private static final Set<String> SEEN = new TreeSet<>();

  private final List<ApiMessage> records = new ArrayList<>(); // all since the first snapshot
  private final Set<String> expected = new TreeSet<>();
  private MetadataImage first;
  private MetadataImage previous; // of the previous snapshot
  private int recordsAtPrevious;
  private MetadataImage stepwise;
  private VotersRecord voters;
  private long nextOffset;

  public static void main(String[] arguments) throws Exception {
    String level = Short.toString(MetadataVersion.latestProduction().featureLevel());
    int batches = 0;
    for (int seed = 1; seed <= SEEDS; seed++) {
      Histories history = new Histories();
      for (String line : Tool.lines("history", Integer.toString(seed), level)) {
        try {
          history.read(line);
        } catch (Exception | AssertionError failure) {
          throw new AssertionError("seed " + seed + ", offset " + history.nextOffset, failure);
        }
        batches += line.startsWith("batch ") ? 1 : 0;
      }
    }
    for (String pattern : REQUIRED) {
      Tool.check(
          SEEN.stream().anyMatch(Pattern.compile(pattern).asPredicate()),
          "no history has " + pattern);
    }
    Tool.check(
        !Tool.IS_NEWEST_KAFKA || SEEN.stream().anyMatch(line -> line.contains(" cordons ")),
        "no history has a cordoned directory");
    System.out.println(SEEDS + " histories with " + batches + " batches gave equal images");
  }

  private void read(String line) throws Exception {
    String[] words = line.split(" ");
    switch (words[0]) {
      case "fact" -> expected.add(line.substring("fact ".length()));
      case "batch" -> readBatch(Tool.HEX.parseHex(words[1]));
      case "snapshot" -> readSnapshot(Long.parseLong(words[1]), Tool.HEX.parseHex(words[2]));
      default -> throw new AssertionError("unexpected output: " + line);
    }
  }

  private void readBatch(byte[] bytes) throws Exception {
    List<Batch<ApiMessageAndVersion>> batches = Kafka.readLog(bytes);
    Tool.check(
        batches.size() == 1 && batches.get(0).baseOffset() == nextOffset, "the log has a gap");
    List<ApiMessage> messages = messagesOf(batches);
    Tool.check(
        batches.get(0).lastOffset() == nextOffset + messages.size() - 1, "a record is missing");
    nextOffset += messages.size();
    for (ApiMessage message : messages) {
      SEEN.add(message.getClass().getSimpleName());
      if (message instanceof BrokerRegistrationChangeRecord change && !change.logDirs().isEmpty()) {
        SEEN.add("BrokerRegistrationChangeRecord with directories");
      }
    }
    voters = votersIn(messages, voters);
    messages.removeIf(VotersRecord.class::isInstance);
    records.addAll(messages);
    stepwise = apply(stepwise, messages, false);
  }

  private void readSnapshot(long endOffset, byte[] bytes) throws Exception {
    List<Batch<ApiMessageAndVersion>> batches = Kafka.readSnapshot(bytes);
    List<ApiMessage> head = messagesOf(batches.subList(0, 1));
    List<ApiMessage> data = messagesOf(batches.subList(1, batches.size()));
    Tool.check(
        head.contains(new KRaftVersionRecord().setKRaftVersion((short) 1)), "no kraft.version");
    Tool.check(data.remove(data.size() - 1) instanceof SnapshotFooterRecord, "no footer");
    Tool.check(
        ((FeatureLevelRecord) data.get(0)).name().equals("metadata.version"),
        "metadata.version is not first");
    MetadataImage loaded = apply(MetadataImage.EMPTY, data, true);
    if (first == null) {
      first = previous = stepwise = loaded;
      voters = votersIn(head, null);
      nextOffset = endOffset;
    }
    Tool.check(nextOffset == endOffset, "the log does not end at the snapshot");
    Tool.check(voters.equals(votersIn(head, null)), "the snapshot has other voters than the log");
    compare("the snapshot", loaded, loaded);
    compare("batch by batch", stepwise, loaded);
    compare(
        "one delta since the previous snapshot",
        apply(previous, records.subList(recordsAtPrevious, records.size()), false),
        loaded);
    compare("one delta since the first snapshot", apply(first, records, false), loaded);
    compare("the snapshot on a running broker", apply(previous, data, true), loaded);
    checkWritable(stepwise);
    previous = loaded;
    recordsAtPrevious = records.size();
    SEEN.addAll(expected);
    expected.clear();
  }

  private void compare(String way, MetadataImage image, MetadataImage loaded) {
    Set<String> actual = Facts.of(image, voters);
    Set<String> missing = new TreeSet<>();
    boolean lacksHints = false;
    for (String fact : expected) {
      if (actual.remove(fact.replace(" in only ", " in "))) {
        continue;
      }
      // A snapshot always names a broker's only directory, but a record without a hint does not.
      if (image != loaded && actual.remove(fact.replaceFirst(" in only .*", " in UNASSIGNED"))) {
        lacksHints = true;
      } else {
        missing.add(fact);
      }
    }
    Tool.check(
        missing.isEmpty() && actual.isEmpty(),
        way
            + " differs from our image\n  only in Kvorum: "
            + missing
            + "\n  only in Kafka: "
            + actual);
    Tool.check(
        lacksHints || image.topics().equals(loaded.topics()),
        way + " gives other topics than the snapshot");
  }

  /** A broker writes snapshots of its own, which fails if its level cannot express the image. */
  private static void checkWritable(MetadataImage image) {
    MetadataDelta copy = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
    image.write(new ImageReWriter(copy), new ImageWriterOptions.Builder(image).build());
  }

  private static List<ApiMessage> messagesOf(List<Batch<ApiMessageAndVersion>> batches) {
    List<ApiMessage> messages = new ArrayList<>();
    for (Batch<ApiMessageAndVersion> batch : batches) {
      batch.controlRecords().forEach(record -> messages.add(record.message()));
      batch.records().forEach(record -> messages.add(record.message()));
    }
    return messages;
  }

  /** Returns the last voters in `messages`, or `known` if there are none. */
  private static VotersRecord votersIn(List<ApiMessage> messages, VotersRecord known) {
    for (ApiMessage message : messages) {
      if (message instanceof VotersRecord voters) {
        Tool.check(
            VoterSet.fromVotersRecord(voters).voterIds().size() == voters.voters().size(),
            "a voter is repeated");
        known = voters;
      }
    }
    return known;
  }

  private MetadataImage apply(MetadataImage image, List<ApiMessage> messages, boolean isSnapshot) {
    MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
    messages.forEach(delta::replay);
    if (isSnapshot) {
      delta.finishSnapshot();
    }
    return delta.apply(new MetadataProvenance(nextOffset - 1, 1, 0, true));
  }
}
