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
  private List<PartitionLogEnd> untold; // null unless the controller wants them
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

  /** Returns true if the next heartbeat has log ends to report and should be sent at once. */
  boolean onAnswer(HeartbeatResponse answer) {
    if (!answer.getWantsLogEnds() || supplier == null) {
      untold = null;
      return false;
    }
    // A new leader does not have the reports that were sent to its predecessor.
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
