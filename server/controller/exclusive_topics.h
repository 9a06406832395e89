#pragma once

#include <set>
#include <vector>

#include "kvorum/v1/broker.pb.h"
#include "server/controller/deadlines.h"
#include "server/controller/decline_backoffs.h"
#include "server/controller/levelling_delays.h"
#include "server/controller/plan.h"

namespace kvorum::controller {

// Expires leases, and keeps the partitions of exclusive topics assigned to the brokers that serve
// them. Owned by ActiveController; loop thread only. Deterministic.
class ExclusiveTopics {
 public:
  ExclusiveTopics(Plan& plan, DeclineBackoffs& declines, NodeReports& reports, uint64_t generation,
                  Duration max_lease)
      : plan_(plan),
        declines_(declines),
        reports_(reports),
        generation_(generation),
        max_lease_(max_lease) {}

  // Gives every lease its full duration, because its renewals went to the previous leader.
  void Start(TimePoint now);

  // These take an accepted command and its records, before the records are appended.
  void NoteDeclines(TimePoint now, const v1::ClaimPartitionsRequest& request);
  void BeforeAppend(TimePoint now, const std::vector<v1::MetadataRecord>& records);
  // Renews the lease of an accepted call, after its records are appended.
  void NoteRenewal(TimePoint now, const v1::ClaimPartitionsRequest& request,
                   const v1::ClaimPartitionsResponse& response, bool has_records);
  // Returns true if the lease exists, and all records about it are committed.
  bool IsCommitted(BrokerEpoch lease) const;

  // Appends the changes that are due. REQUIRES: the plan is started.
  void Update(Now now);
  TimePoint NextDeadline() const;

 private:
  const MetadataImage& image() const { return *plan_.latest(); }
  bool IsInUse() const {
    return !image().topics().exclusive.empty() || !image().claims().leases.empty();
  }
  bool HaveBrokersChanged() const;
  // Returns when ClaimGenerationRecord must change, or kNever.
  TimePoint GenerationDeadline() const;

  void Renew(TimePoint now, const v1::LeaseRecord& lease);
  void MarkTopic(std::string_view name);
  void MarkTopicsOf(const v1::LeaseRecord& lease);
  void MarkAllTopics();
  void ExpireLeases(Now now);
  void OnLeaseEnding(BrokerEpoch epoch);
  void AssignMarkedTopics(Now now);
  void Assign(Now now, const Topic& topic);
  void UnregisterDepartedNodes(Now now);

  Plan& plan_;
  DeclineBackoffs& declines_;
  NodeReports& reports_;
  const uint64_t generation_;
  const Duration max_lease_;
  TimePoint started_{};
  Deadlines<BrokerEpoch> expiries_;
  // The end of the log after each lease's last record, for the leases renewed at this leader.
  std::map<BrokerEpoch, Offset> written_ends_;
  std::set<BrokerId> departed_;  // the nodes whose lease may have ended
  LevellingDelays delays_;
  TimePoint next_assignment_{};
  Uuid last_assigned_;
  std::set<Uuid> marked_;  // the topics whose assignment may be outdated
  // The state of the brokers when all topics were last marked.
  uint64_t brokers_hash_ = 0;
  std::set<BrokerId> removing_;
};

}  // namespace kvorum::controller
