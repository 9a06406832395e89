package kvorum.client;

import java.util.Objects;
import kvorum.v1.Broker.PartitionClaim;
import kvorum.v1.Metadata.Precondition;

/**
 * One period in which a node serves a partition.
 *
 * @param token the fencing token, which is higher for each later grant of the partition; the leader
 *     epoch on a replicated topic
 * @param topicId the id of a replicated topic, or empty; comparisons ignore it
 */
public record Grant(String topic, int partition, long token, String topicId) {
  /** Creates a grant without a topic id. */
  public Grant(String topic, int partition, long token) {
    this(topic, partition, token, "");
  }

  /** Returns a precondition that holds while this grant lasts. */
  public Precondition guard() {
    if (!topicId.isEmpty()) {
      var leader = Precondition.PartitionLeaderIs.newBuilder().setTopicId(topicId)
          .setPartitionIndex(partition).setLeaderEpoch((int) token);
      return Precondition.newBuilder().setPartitionLeader(leader).build();
    }
    var claim = PartitionClaim.newBuilder().setTopic(topic).setPartitionIndex(partition);
    return Precondition.newBuilder().setClaim(claim.setToken(token)).build();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Grant grant && topic.equals(grant.topic)
        && partition == grant.partition && token == grant.token;
  }

  @Override
  public int hashCode() {
    return Objects.hash(topic, partition, token);
  }
}
