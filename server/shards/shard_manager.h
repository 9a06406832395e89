#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/config.pb.h"
#include "server/leader/deadlines.h"
#include "server/leader/leader_duty.h"
#include "server/leader/plan.h"
#include "server/metadata/acls/caller.h"
#include "server/shards/decline_backoffs.h"
#include "server/shards/levelling_delays.h"
#include "server/shards/partition_loads.h"

namespace kvorum::shards {

class ServiceMonitor;

// Expires leases, and keeps the partitions of exclusive topics assigned to the brokers that serve
// them. Owned by ActiveController; loop thread only. Deterministic.
class ShardManager final : public controller::LeaderDuty {
 public:
  ShardManager(controller::Plan& plan, uint64_t generation, Duration max_lease);
  ~ShardManager() override;

  // Sets the observer that gets a line for each crash, probation, parking and group of moves.
  using Observer = std::function<void(const std::string& line)>;
  void SetObserver(Observer observer) { observer_ = std::move(observer); }

  // Gives every lease its full duration, because its renewals went to the previous leader.
  void Start(TimePoint now) override;

  void BeforeAppend(Now now, const CommandRequest& command,
                    const std::vector<v1::MetadataRecord>& records) override;
  void AfterAppend(TimePoint now) override;
  void OnExecuted(const CommandRequest& command,
                  const google::protobuf::Message& response) override;
  void AfterCommand(Now now, const CommandRequest& command) override;
  void HandleTimer(Now now) override;
  TimePoint NextDeadline() const override;

  // --- for the handler of ClaimPartitions ---
  // Takes an accepted call before its records are appended. It clears the records of a witness's
  // report that is to have no effect.
  void NoteCall(TimePoint now, const v1::ClaimPartitionsRequest& request,
                std::vector<v1::MetadataRecord>& records);
  // Follows the records. Renews the lease, and adds the node's readiness and standbys to
  // `response`.
  void NoteRenewal(TimePoint now, const v1::ClaimPartitionsRequest& request,
                   v1::ClaimPartitionsResponse& response, bool has_records);
  // Takes a renewal of an ended lease or registration as proof that its process has not crashed.
  void NoteRefusal(const v1::ClaimPartitionsRequest& request, const Caller* caller,
                   const absl::Status& why);
  // Returns true if the lease exists, and all records about it are committed.
  bool IsCommitted(BrokerEpoch lease) const;

  // --- queries ---
  const NodeReports& reports() const { return reports_; }
  // Adds the exclusive topics and their problems to `status`. REQUIRES: the plan is started.
  void Describe(TimePoint now, const MetadataImage& committed, v1::DataPlaneStatus& status) const;

 private:
  // The state that a topic's next assignment needs. See AssignmentHints and Assignment.
  struct TopicMemory {
    std::map<int32_t, BrokerId> chosen;
    std::set<int32_t> parked_by_operator;
    std::set<BrokerId> recalled;
    std::set<BrokerId> expired;
    bool awaits_openings = false;
    bool has_standbys = false;
    std::optional<MoveBudget> budget;
    TimePoint loads_known_at{};  // a new leader does not level by load before this time
  };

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
  void NoteDeclines(TimePoint now, const v1::ClaimPartitionsRequest& request);
  void NoteCrash(TimePoint now, const v1::LeaseRecord& lease, bool is_witnessed);
  void OnLeaseEnding(TimePoint last_service, BrokerEpoch epoch);
  void ForgetTopic(const Uuid& topic_id);
  void AssignMarkedTopics(Now now);
  AssignmentHints TakeHints(TimePoint now, const Topic& topic);
  void Assign(Now now, const Topic& topic);
  void AppendMoves(Now now, const Topic& topic, Assignment& assignment);
  void UnregisterDepartedNodes(Now now);

  void NoteManualMoves(Now now, const std::vector<v1::MetadataRecord>& records);
  // Forgets the crashes of the partitions that an operator parks or releases.
  void NoteParkingByOperator(const v1::AlterConfigsRequest& request,
                             const v1::AlterConfigsResponse& response);
  // Counts the crash of a node that reports its own failure, once.
  void NoteFailure(TimePoint now, BrokerEpoch epoch);
  void ForgetReleasedPartitions(const Topic& topic);
  // Writes the beginning or end of parkings to the log.
  void AppendParking(Now now, const Topic& topic, const HeldBackPartitions& held_back);
  // Returns true if the renewal can change the assignment.
  bool NoteProgress(TimePoint now, const v1::LeaseRecord& lease,
                    v1::ClaimPartitionsResponse& response);
  void MarkTopicsOfLateNodes(TimePoint now);

  void AdoptStandbys(const v1::LeaseRecord& lease);
  void ReportStandbys(TimePoint now, const v1::LeaseRecord& lease,
                      v1::ClaimPartitionsResponse& response);

  controller::Plan& plan_;
  const uint64_t generation_;
  const Duration max_lease_;
  TimePoint started_{};
  DeclineBackoffs declines_;
  NodeReports reports_;
  Observer observer_ = [](const std::string& /*line*/) {};
  std::unique_ptr<FailureRules> failures_;
  std::unique_ptr<ServiceMonitor> monitor_;
  std::vector<BrokerEpoch> arrived_;    // the new leases of the current command
  std::vector<PartitionKey> declined_;  // in the current renewal
  std::map<Uuid, TopicMemory> memories_;
  controller::Deadlines<Uuid> reassignments_;  // see Assignment::valid_until
  controller::Deadlines<BrokerEpoch> expiries_;
  controller::Deadlines<BrokerEpoch> late_;  // half a lease after each renewal
  // The end of the log after each lease's last record, for the leases renewed at this leader.
  std::map<BrokerEpoch, Offset> written_ends_;
  std::set<BrokerId> departed_;  // the nodes whose lease may have ended
  LevellingDelays delays_;
  PartitionLoads loads_;
  TimePoint last_assignment_ = TimePoint::min();
  TimePoint next_assignment_{};
  Uuid last_assigned_;
  std::set<Uuid> marked_;  // the topics whose assignment may be outdated
  // The state of the brokers when all topics were last marked.
  uint64_t brokers_hash_ = 0;
  std::set<BrokerId> removing_;
};

}  // namespace kvorum::shards
