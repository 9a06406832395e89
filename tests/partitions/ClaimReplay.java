package kvorum.client;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.TextFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kvorum.client.ClientSession.Moment;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.ClaimPartitionsResponse;
import kvorum.v1.Broker.NodeProgress;
import kvorum.v1.Broker.PartitionSet;

/**
 * Replays the simulator's transcripts of claims on the Java client. tests/sim/README.md describes
 * the format. Usage: ClaimReplay FILE
 */
public final class ClaimReplay {
  private static final HexFormat HEX = HexFormat.of();

  private final PartitionTable table;
  private final LeaseState lease;
  private final List<LeaseState.Renewal> renewals = new ArrayList<>();
  /** The last task of each partition. */
  private final Map<Shard, PartitionTable.Task> tasks =
      new TreeMap<>(Comparator.comparing(Shard::topic).thenComparingInt(Shard::partition));
  private Moment now = new Moment(0, 0);

  private ClaimReplay(String[] header) {
    var options = new NodeOptions("node:1", Arrays.copyOfRange(header, 7, header.length))
        .prepareTimeout(duration(header[3]))
        .stopTimeout(duration(header[4]));
    lease = new LeaseState(options, duration(header[2]));
    table = new PartitionTable(Integer.parseInt(header[5]), Boolean.parseBoolean(header[6]));
  }

  public static void main(String[] args) throws IOException {
    String[] transcripts = Files.readString(Path.of(args[0])).split("\n\n");
    for (String transcript : transcripts) {
      String[] lines = transcript.split("\n");
      String[] header = lines[0].split(" ");
      var replay = new ClaimReplay(header);
      for (int i = 1; i < lines.length; i++) {
        String event = lines[i].substring(0, lines[i].indexOf('|'));
        String actual = event + "|" + replay.run(event.split(" ", -1)) + "|" + replay.state();
        if (!actual.equals(lines[i])) {
          System.err.printf("transcript %s, event %d:%nexpected %s%nactual   %s%n",
              header[1], i, describe(lines[i]), describe(actual));
          System.exit(1);
        }
      }
    }
    System.out.println("replayed " + transcripts.length + " transcripts");
  }

  /** Returns the event's result. */
  private String run(String[] event) throws InvalidProtocolBufferException {
    switch (event[0]) {
      case "clock" -> now = new Moment(Long.parseLong(event[1]), 0);
      case "leave" -> lease.leave(now);
      case "finish" -> table.finish(taskOf(event), Boolean.parseBoolean(event[3]), now.nanos());
      case "prepared" -> {
        return words(table.abandonIfEnded(taskOf(event), now));
      }
      case "report" -> {
        return report();
      }
      case "response" -> {
        var response = ClaimPartitionsResponse.parseFrom(HEX.parseHex(event[2]));
        var renewal = renewals.get(Integer.parseInt(event[1]) - 1);
        return words(lease.apply(renewal, response, table, now));
      }
      case "start" -> {
        return start(event[1]);
      }
      default -> throw new IllegalArgumentException("unknown event " + event[0]);
    }
    return "";
  }

  private String report() {
    LeaseState.Renewal renewal = lease.begin(table, now);
    if (renewal == null) {
      return "stuck";
    }
    renewals.add(renewal);
    return HEX.formatHex(sorted(renewal.request()).toByteArray());
  }

  private String start(String group) {
    PartitionTable.Task task = table.start(
        group.equals("serving") ? PartitionTable.SERVING : PartitionTable.PREPARING, now);
    if (task == null) {
      return "";
    }
    Shard shard = task.shard();
    tasks.put(shard, task);
    return words(task.step(), shard.topic(), shard.partition(), shard.partitionCount(),
        task.grant() == null ? 0 : task.grant().token(), task.needsPreparing());
  }

  private String state() {
    var state = new StringBuilder(words(
        lease.isReady(table, now), lease.isProven(table, now), lease.hasLeft(now),
        table.hasWork(PartitionTable.SERVING), table.hasWork(PartitionTable.PREPARING)));
    for (Shard shard : tasks.keySet()) {
      table.find(shard.topic(), shard.partition(), now)
          .ifPresent(grant -> state.append(' ').append(grant.token()));
    }
    return state.toString();
  }

  private PartitionTable.Task taskOf(String[] event) {
    return tasks.get(new Shard(event[1], Integer.parseInt(event[2]), 0));
  }

  private static ClaimPartitionsRequest sorted(ClaimPartitionsRequest request) {
    NodeProgress progress = request.getProgress();
    return request.toBuilder()
        .clearTopics().addAllTopics(sorted(request.getTopicsList()))
        .clearHeldTokens().addAllHeldTokens(sorted(request.getHeldTokensList()))
        .clearDeclinedTokens().addAllDeclinedTokens(sorted(request.getDeclinedTokensList()))
        .setProgress(progress.toBuilder()
            .clearOpeningTokens().addAllOpeningTokens(sorted(progress.getOpeningTokensList()))
            .clearClosingTokens().addAllClosingTokens(sorted(progress.getClosingTokensList()))
            .clearStalledTokens().addAllStalledTokens(sorted(progress.getStalledTokensList()))
            .clearReady().addAllReady(sortedSets(progress.getReadyList()))
            .clearPreparedStandbys()
            .addAllPreparedStandbys(sortedSets(progress.getPreparedStandbysList()))
            .clearDeclined().addAllDeclined(sortedSets(progress.getDeclinedList())))
        .build();
  }

  private static <T> List<T> sorted(List<T> values) {
    return values.stream().sorted().toList();
  }

  private static List<PartitionSet> sortedSets(List<PartitionSet> sets) {
    return sets.stream()
        .sorted(Comparator.comparing(PartitionSet::getTopic))
        .map(set -> set.toBuilder().clearPartitionIndexes()
            .addAllPartitionIndexes(sorted(set.getPartitionIndexesList())).build())
        .toList();
  }

  private static String describe(String line) throws InvalidProtocolBufferException {
    String[] parts = line.split("\\|");
    if (parts[0].equals("report") && !parts[1].equals("stuck")) {
      var request = ClaimPartitionsRequest.parseFrom(HEX.parseHex(parts[1]));
      parts[1] = TextFormat.shortDebugString(request);
    }
    return String.join("|", parts);
  }

  private static String words(Object... values) {
    return Arrays.stream(values).map(String::valueOf).collect(Collectors.joining(" "))
        .toLowerCase(Locale.ROOT);
  }

  private static Duration duration(String nanoseconds) {
    return Duration.ofNanos(Long.parseLong(nanoseconds));
  }
}
