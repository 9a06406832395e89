package kvorum.client;

import java.util.List;
import java.util.function.Supplier;
import kvorum.v1.Broker.HeartbeatRequest;
import kvorum.v1.Broker.HeartbeatResponse;
import kvorum.v1.Broker.PartitionLogEnd;

/** Spreads a broker's log ends over heartbeats. Owned by BrokerSession; its thread only. */
final class LogEndReport {
  private static final int MAX_PER_HEARTBEAT = 10_000;

  private final Supplier<List<PartitionLogEnd>> supplier;
  private List<PartitionLogEnd> untold; // null: nobody asks
  private int leaderEpoch;

  LogEndReport(Supplier<List<PartitionLogEnd>> supplier) {
    this.supplier = supplier;
  }

  void addTo(HeartbeatRequest.Builder request) {
    if (untold != null) {
      request.addAllLogEnds(untold.subList(0, Math.min(untold.size(), MAX_PER_HEARTBEAT)));
      request.setLogEndsAreTold(untold.size() <= MAX_PER_HEARTBEAT);
    }
  }

  /** Returns whether the next heartbeat has news, and should not wait. */
  boolean onAnswer(HeartbeatResponse answer) {
    if (!answer.getWantsLogEnds() || supplier == null) {
      untold = null;
      return false;
    }
    // A new leader knows nothing of what the one before was told.
    boolean isNew = untold == null || leaderEpoch != answer.getHeader().getLeaderEpoch();
    leaderEpoch = answer.getHeader().getLeaderEpoch();
    if (!isNew && untold.size() > MAX_PER_HEARTBEAT) {
      untold = untold.subList(MAX_PER_HEARTBEAT, untold.size());
      return true;
    }
    untold = List.copyOf(supplier.get());
    return isNew;
  }
}
