package kvorum.client;

import com.google.protobuf.ByteString;
import java.util.Map;
import kvorum.v1.Record.PartitionRecord;
import kvorum.v1.Record.TopicRecord;

/** A topic with its partitions. Immutable. */
public final class CachedTopic {
  final Table<Integer, PartitionRecord> partitions;
  private final TopicRecord topic;

  CachedTopic(TopicRecord topic) {
    this(topic, new Table<>(Integer::compare, ContentHash::ofPartition));
  }

  private CachedTopic(TopicRecord topic, Table<Integer, PartitionRecord> partitions) {
    this.topic = topic;
    this.partitions = partitions;
  }

  public ByteString id() {
    return topic.getTopicId();
  }

  public String name() {
    return topic.getName();
  }

  public boolean isExclusive() {
    return topic.getExclusive();
  }

  /** Returns the topic's own minimum. A value of 1 means that it has none and the configs apply. */
  public int minInsyncReplicas() {
    return Math.max(topic.getMinInsyncReplicas(), 1);
  }

  /** Returns the current state of each partition, by index. */
  public Map<Integer, PartitionRecord> partitions() {
    return partitions;
  }

  CachedTopic withPartitions(Table<Integer, PartitionRecord> changed) {
    return new CachedTopic(topic, changed);
  }
}
