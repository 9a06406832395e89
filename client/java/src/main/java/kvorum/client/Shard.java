package kvorum.client;

import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import kvorum.v1.Broker.PartitionSet;

/**
 * A partition that a node is about to own. It gives no permission to serve or change the partition.
 *
 * @param partitionCount of the topic
 */
public record Shard(String topic, int partition, int partitionCount) {
  static final Comparator<Shard> ORDER = Comparator.comparing(Shard::topic)
      .thenComparingInt(Shard::partition).thenComparingInt(Shard::partitionCount);

  static Set<Shard> allOf(List<PartitionSet> sets) {
    Set<Shard> shards = new LinkedHashSet<>();
    for (PartitionSet set : sets) {
      for (int index : set.getPartitionIndexesList()) {
        shards.add(new Shard(set.getTopic(), index, set.getPartitionCount()));
      }
    }
    return shards;
  }

  static List<PartitionSet> toSets(Stream<Shard> shards) {
    Map<Shard, PartitionSet.Builder> byTopic = new HashMap<>();
    shards.forEach(shard -> byTopic
        .computeIfAbsent(new Shard(shard.topic, 0, shard.partitionCount), first ->
            PartitionSet.newBuilder().setTopic(first.topic).setPartitionCount(first.partitionCount))
        .addPartitionIndexes(shard.partition));
    return byTopic.values().stream().map(PartitionSet.Builder::build).toList();
  }
}
