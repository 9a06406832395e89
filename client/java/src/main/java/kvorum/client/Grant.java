package kvorum.client;

import kvorum.v1.Broker.PartitionClaim;
import kvorum.v1.Metadata.Precondition;

/**
 * One period in which a node serves a partition.
 *
 * @param token the fencing token, which is higher for each later grant of the partition; the leader
 *     epoch on a replicated topic
 */
public record Grant(String topic, int partition, long token) {
  /** Returns a precondition that holds while this grant of an exclusive topic lasts. */
  public Precondition guard() {
    var claim = PartitionClaim.newBuilder().setTopic(topic).setPartitionIndex(partition);
    return Precondition.newBuilder().setClaim(claim.setToken(token)).build();
  }
}
