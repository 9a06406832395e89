import java.nio.ByteBuffer;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.message.KRaftVersionRecord;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.message.ResponseHeaderData;
import org.apache.kafka.common.message.SnapshotFooterRecord;
import org.apache.kafka.common.message.SnapshotHeaderRecord;
import org.apache.kafka.common.message.VotersRecord;
import org.apache.kafka.common.metadata.MetadataRecordType;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.protocol.types.RawTaggedField;

/** Checks that random messages from Kafka's generated classes pass through our codecs unchanged. */
public final class Messages {
  private static final int SAMPLES = 50;
  private static final Map<Short, Supplier<ApiMessage>> CONTROL_RECORDS =
      Map.of(
          (short) 3,
          SnapshotHeaderRecord::new,
          (short) 4,
          SnapshotFooterRecord::new,
          (short) 5,
          KRaftVersionRecord::new,
          (short) 6,
          VotersRecord::new);

  private final RandomMessages random = new RandomMessages(1);
  private final Map<String, String> failures = new TreeMap<>();
  private final Tool tool;
  private int count;

  private Messages(Tool tool) {
    this.tool = tool;
  }

  public static void main(String[] arguments) throws Exception {
    try (Tool tool = new Tool("recode")) {
      Messages messages = new Messages(tool);
      for (String line : Tool.lines("codecs")) {
        for (int sample = 0; sample < SAMPLES && !line.startsWith("feature "); sample++) {
          messages.checkCodec(line.split(" "));
        }
      }
      messages.failures.forEach((name, failure) -> System.out.println(name + ": " + failure));
      Tool.check(
          messages.count > 0 && messages.failures.isEmpty(), "some codecs differ from Kafka's");
      System.out.println(messages.count + " messages passed unchanged");
    }
  }

  private void checkCodec(String[] words) throws Exception {
    short key = Short.parseShort(words[1]);
    switch (words[0]) {
      case "control" ->
          roundTrip("control", key, (short) 0, "", CONTROL_RECORDS.get(key).get(), true);
      case "record" -> checkRecord(key, Short.parseShort(words[2]));
      default -> {
        if (Tool.IS_NEWEST_KAFKA || ApiKeys.hasId(key)) {
          checkApi(
              ApiMessageType.fromApiKey(key),
              Short.parseShort(words[2]),
              Short.parseShort(words[3]));
        }
      }
    }
  }

  private void checkRecord(short key, short version) throws Exception {
    ApiMessage record = MetadataRecordType.fromId(key).newMetadataRecord();
    if (Tool.IS_NEWEST_KAFKA || version <= record.highestSupportedVersion()) {
      roundTrip("record", key, version, "", record, true);
    }
  }

  private void checkApi(ApiMessageType api, short min, short max) throws Exception {
    short known = api.highestSupportedVersion(true);
    Tool.check(max <= known || !Tool.IS_NEWEST_KAFKA, "Kafka has no version " + max + " of " + api);
    for (short version = min; version <= Math.min(max, known); version++) {
      short headerVersion = api.requestHeaderVersion(version);
      boolean isFlexible = headerVersion >= 2;
      RequestHeaderData request =
          random
              .fill(new RequestHeaderData(), headerVersion)
              .setRequestApiKey(api.apiKey())
              .setRequestApiVersion(version);
      roundTrip(
          "request",
          api.apiKey(),
          version,
          encode(request, headerVersion),
          api.newRequest(),
          isFlexible);
      ResponseHeaderData response =
          new ResponseHeaderData().setCorrelationId(request.correlationId());
      roundTrip(
          "response",
          api.apiKey(),
          version,
          encode(response, api.responseHeaderVersion(version)),
          api.newResponse(),
          isFlexible);
    }
  }

  /** A flexible message also carries a tagged field of a future release, which must be skipped. */
  private void roundTrip(
      String kind, short key, short version, String header, ApiMessage message, boolean isFlexible)
      throws Exception {
    String expected = header + encode(random.fill(message, version), version);
    if (isFlexible) {
      message.unknownTaggedFields().add(new RawTaggedField(1000, new byte[] {1, 2, 3}));
    }
    String actual =
        tool.ask(kind + " " + key + " " + version + " " + header + encode(message, version));
    count++;
    if (!actual.equals(expected)) {
      failures.merge(
          message.getClass().getSimpleName() + " v" + version,
          message + "\n  Kafka:  " + expected + "\n  Kvorum: " + actual,
          (earlier, later) -> earlier.length() <= later.length() ? earlier : later);
    }
  }

  private static String encode(Message message, short version) {
    ObjectSerializationCache cache = new ObjectSerializationCache();
    ByteBuffer buffer = ByteBuffer.allocate(message.size(cache, version));
    message.write(new ByteBufferAccessor(buffer), cache, version);
    return Tool.HEX.formatHex(buffer.array());
  }
}
