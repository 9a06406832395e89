#pragma once

#include <array>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/quorum.pb.h"
#include "server/commands/claims/topic_settings.h"
#include "server/shards/assignment.h"
#include "server/shards/failure_rules.h"
#include "server/shards/node_reports.h"
#include "server/shards/owner_move.h"

namespace kvorum::shards {

enum class CrashKind : uint8_t { kExpired, kWitnessed, kFailed };

// Tells operators about exclusive topics: it logs and counts crashes and moves, and measures how
// long partitions are unserved. Soft state of the leader. Owned by ShardManager; loop thread
// only.
class ServiceMonitor {
 public:
  using Log = std::function<void(const std::string& line)>;

  ServiceMonitor(const FailureRules& failures, NodeReports& reports, Duration max_lease, Log log)
      : failures_(failures), reports_(reports), max_lease_(max_lease), log_(std::move(log)) {}

  // Begins to watch a topic, unless it is already watched.
  void Watch(TimePoint now, const MetadataImage& image, const Topic& topic);
  void Forget(const Uuid& topic_id) { topics_.erase(topic_id); }

  void NoteOpened(const PartitionKey& partition);
  void NoteClosed(TimePoint last_service, const PartitionKey& partition);
  void NoteRegistration(TimePoint now, const NodeHistory& node, bool replaces_another);
  void NoteCrash(const MetadataImage& image, const v1::LeaseRecord& lease, CrashKind kind);
  void NoteIgnoredExit(const NodeHistory& node);
  void NotePreparedStandby(TimePoint now, const PartitionKey& partition);
  // REQUIRES: the topic is watched.
  void NotePlan(TimePoint now, const Topic& topic, const TopicSettings& settings,
                const Assignment& assignment);
  // Logs the partitions of `held_back` that the reports do not show as parked yet.
  void NoteParkings(TimePoint now, const Topic& topic, const HeldBackPartitions& held_back);
  // Returns a summary of the moves for the history.
  std::string NoteMoves(int64_t wall_ms, const MetadataImage& image, const Topic& topic,
                        const std::vector<OwnerMove>& moves);

  // Adds the exclusive topics and their problems to `status`.
  void Describe(TimePoint now, const MetadataImage& image, v1::DataPlaneStatus& status) const;

 private:
  struct TopicState {
    std::map<int32_t, TimePoint> unserved;  // since its last service
    int64_t crash_count = 0;
    std::array<int64_t, kMoveCauseCount> move_counts{};
    std::vector<int32_t> oversized;
    bool awaits_budget = false;
    std::vector<TimePoint> last_standby;  // by partition; empty if the topic has no standbys
  };
  // The result for one topic, while Describe builds it.
  struct Description {
    v1::DataPlaneStatus::Service service;
    Duration shortest_lease = Duration::max();
  };

  void RememberMoves(int64_t wall_ms, const MetadataImage& image, const Topic& topic,
                     const std::vector<OwnerMove>& moves);
  void DescribePlan(TimePoint now, const MetadataImage& image, const Topic& topic,
                    v1::DataPlaneStatus::Service& service) const;
  std::map<Uuid, Description> DescribeNodes(TimePoint now, const MetadataImage& image,
                                            v1::DataPlaneStatus& status) const;
  void DescribePartitions(TimePoint now, const MetadataImage& image, const Topic& topic,
                          Description& description, v1::DataPlaneStatus& status) const;

  const FailureRules& failures_;
  NodeReports& reports_;
  const Duration max_lease_;
  const Log log_;
  std::map<Uuid, TopicState> topics_;
};

}  // namespace kvorum::shards
