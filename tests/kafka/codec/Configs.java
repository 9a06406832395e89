import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource.Type;

/** Compares the config rules of a Kafka cluster with Kafka's own validation. */
public final class Configs {
  /** Patterns for the keys and values that only Kafka accepts. Each must match something. */
  private static final List<String> ONLY_KAFKA = List.of(
      // Brokers cannot work with these, although KRaft stores them.
      "TOPIC internal.segment.bytes= ?(-\\d+|[+0]?\\d|1[0-3])\\s?",
      "TOPIC min.cleanable.dirty.ratio=NaN",
      "TOPIC \\w+.replication.throttled.replicas=(,0:1|\\*,|99999999999:1)",
      // A Java suffix on a number.
      "TOPIC min.cleanable.dirty.ratio=0.5f",
      // These belong to a listener and may be passwords, so they have no row in our tables.
      "BROKER ((ssl|sasl)\\..*|listener.security.protocol.map|principal.builder.class)");

  /** The keys that are for exclusive topics, so Kafka topics refuse them. */
  private static final String ONLY_EXCLUSIVE_TOPICS =
      "levelling\\..*|parked\\.(partitions|by\\.controller)|suspect\\.partitions|standby";

  private static final List<String> NUMBERS =
      List.of("-1", "0", "1", "", " 1\t", "+1", "01", "-0", "1.0", "x");
  private static final Map<ConfigDef.Type, List<String>> SAMPLES = Map.of(
      ConfigDef.Type.BOOLEAN,
      List.of("true", "false", " TRUE ", "1", ""),
      ConfigDef.Type.DOUBLE,
      List.of("-0.1", "-0", "0", ".5", "1.", "1.01", "1e-1", "+0.5", "NaN", "Infinity", "0.5f", ""),
      ConfigDef.Type.STRING,
      List.of("", "x", "__x", "none", "producer", "uncompressed", "gzip", "lz4", "snappy", " zstd ",
          "ZSTD", "CreateTime", "LogAppendTime", "earliest", "latest", "by_duration:PT1H",
          "by_duration:", "by_duration:-PT1H", "read_committed", "read_uncommitted", "sticky",
          "a:1,::1:2", "[::1]:2", "a:x", "a b:1"),
      ConfigDef.Type.LIST,
      List.of("", " ", ",", "x", "x,x", "x,", "*", "*,", "*,0:1", "compact", " compact , delete",
          "delete,delete", "compact,", "0:1", "0:1, 1:2", "0:1,", ",0:1", "0:", "99999999999:1",
          "client_id=a.*", "client_id = a,client_source_port=1", "client_id=(",
          "client_id=", "client_id=a=b", "x=y"));
  private static final List<String> PATTERN_PARTS = List.of("a", "z", "0", ".", "*", "+", "?", "|",
      "(", ")", "(?:", "(?i)", "(?!", "(?", "[", "[^", "]", "-", "&&", "^", "$", "{", "}", "{2}",
      "\\", "\\d", "\\b", "\\Q", "\\E", "\\p{Alpha}", " ", "\u00e9");
  private static final List<String> DURATION_PARTS =
      List.of("T", "t", "1D", "2h", "3M", "4S", "999999999D", "5.", "6", "-", "S");

  private final KafkaConfigs kafka = new KafkaConfigs();
  private final Set<String> failures = new TreeSet<>();
  private final Set<String> onlyKafka = new TreeSet<>();
  private final Tool tool;
  private int accepted;

  private record Answer(short error, String stored) {}

  private Configs(Tool tool) {
    this.tool = tool;
  }

  public static void main(String[] arguments) throws Exception {
    try (Tool tool = new Tool("configs")) {
      Configs configs = new Configs(tool);
      for (Type type : List.of(Type.TOPIC, Type.GROUP, Type.CLIENT_METRICS, Type.BROKER)) {
        configs.checkKeys(type);
      }
      configs.checkSyntax(Type.CLIENT_METRICS, "match", "client_id=", PATTERN_PARTS);
      configs.checkSyntax(Type.GROUP, "share.auto.offset.reset", "by_duration:P", DURATION_PARTS);
      if (Tool.IS_NEWEST_KAFKA) {
        configs.checkOnlyKafka();
      }
      configs.failures.forEach(System.out::println);
      Tool.check(configs.failures.isEmpty(), "the config rules differ from Kafka's");
      System.out.println("Kafka accepts all " + configs.accepted + " values that Kvorum accepted");
    }
  }

  private void checkKeys(Type type) throws Exception {
    Map<String, String> defaults = new HashMap<>();
    for (String line : Tool.lines("keys")) {
      String[] words = line.split(" ", 3);
      if (Byte.parseByte(words[0]) == type.id()) {
        defaults.put(words[1], words[2]);
      }
    }
    Map<String, ConfigDef.ConfigKey> definitions = KafkaConfigs.definitions(type).configKeys();
    for (String name : new TreeSet<>(defaults.keySet())) {
      ConfigDef.ConfigKey key = definitions.get(name);
      if (key != null) {
        for (String value : candidates(type, key, defaults.get(name))) {
          compare(type, name, value);
        }
        checkDefault(type, key, defaults.get(name));
      } else if (name.matches(ONLY_EXCLUSIVE_TOPICS)) {
        for (String value : List.of("1", "true", "0:1")) {
          compare(type, name, value);
        }
      } else if (Tool.IS_NEWEST_KAFKA
          && type != Type.BROKER) { // brokers ignore keys of later releases
        failures.add("only Kvorum has " + type + " " + name);
      }
    }
    if (Tool.IS_NEWEST_KAFKA) {
      KafkaConfigs.dynamicKeys(type)
          .stream()
          .filter(name -> !defaults.containsKey(name))
          .forEach(name -> onlyKafka.add(type + " " + name));
    }
  }

  private void checkDefault(Type type, ConfigDef.ConfigKey key, String ours) {
    if (type != Type.BROKER && key.defaultValue != null
        && !key.defaultValue.equals(ConfigDef.parseType(key.name, ours, key.type))) {
      failures.add(
          type + " " + key.name + " has the default " + ours + " instead of " + key.defaultValue);
    }
  }

  /** For whole numbers, these include our lowest and highest value and the values beyond them. */
  private List<String> candidates(Type type, ConfigDef.ConfigKey key, String ourDefault)
      throws IOException {
    List<String> values = new ArrayList<>(SAMPLES.getOrDefault(key.type, NUMBERS));
    if (!SAMPLES.containsKey(key.type)) {
      BigInteger valid =
          new BigInteger(ourDefault.isEmpty() ? key.defaultValue.toString() : ourDefault);
      for (BigInteger step : List.of(BigInteger.ONE, BigInteger.ONE.negate())) {
        BigInteger bound = findBound(type, key.name, valid, step.shiftLeft(Long.SIZE));
        values.addAll(List.of(bound.toString(), bound.add(step).toString()));
      }
    }
    return values;
  }

  /**
   * Bisects between a value that we accept and one that we refuse, and returns the last accepted.
   */
  private BigInteger findBound(Type type, String name, BigInteger valid, BigInteger invalid)
      throws IOException {
    while (valid.subtract(invalid).abs().compareTo(BigInteger.ONE) > 0) {
      BigInteger middle = valid.add(invalid).shiftRight(1);
      if (ask(type, name, middle.toString()).error == 0) {
        valid = middle;
      } else {
        invalid = middle;
      }
    }
    return valid;
  }

  private void compare(Type type, String name, String value) throws IOException {
    Answer ours = ask(type, name, value);
    String config = type + " " + name + "=" + value;
    if (ours.error == 0) {
      checkAccepted(type, name, ours.stored);
    } else if (Tool.IS_NEWEST_KAFKA && type != Type.BROKER) {
      short theirs = kafka.errorOf(type, name, value);
      if (theirs == 0) {
        onlyKafka.add(config);
      } else if (theirs != ours.error) {
        failures.add(config + " gives error " + ours.error + " instead of " + theirs);
      }
    }
  }

  private void checkAccepted(Type type, String name, String stored) {
    String config = type + " " + name + "=" + stored;
    accepted++;
    if (kafka.errorOf(type, name, stored) != 0) {
      failures.add("only Kvorum accepts " + config);
    }
  }

  /** We accept only a part of Java's syntax, so Kafka must accept every random text that we do. */
  private void checkSyntax(Type type, String name, String prefix, List<String> parts)
      throws IOException {
    Random random = new Random(1);
    int before = accepted;
    for (int sample = 0; sample < 30_000; sample++) {
      StringBuilder value = new StringBuilder(prefix);
      for (int left = 1 + random.nextInt(7); left > 0; left--) {
        value.append(parts.get(random.nextInt(parts.size())));
      }
      Answer ours = ask(type, name, value.toString());
      if (ours.error == 0) {
        checkAccepted(type, name, ours.stored);
      }
    }
    Tool.check(accepted - before > 500, "too few random values of " + name + " are valid");
  }

  private void checkOnlyKafka() {
    for (String pattern : ONLY_KAFKA) {
      if (!onlyKafka.removeIf(config -> config.matches(pattern))) {
        failures.add("no longer a difference: " + pattern);
      }
    }
    onlyKafka.forEach(config -> failures.add("only Kafka accepts " + config));
  }

  private Answer ask(Type type, String name, String value) throws IOException {
    String hex = Tool.HEX.formatHex(value.getBytes(StandardCharsets.UTF_8));
    String[] words = tool.ask(type.id() + " " + name + " " + hex).split(" ", 2);
    return new Answer(Short.parseShort(words[0]),
        new String(Tool.HEX.parseHex(words[1]), StandardCharsets.UTF_8));
  }
}
