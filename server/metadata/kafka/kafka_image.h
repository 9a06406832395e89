#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// Explains why a Kafka cluster of another generation serves no brokers. A running broker would
// delete every topic that the restored metadata lacks.
inline constexpr char kKafkaClosedMessage[] =
    "this cluster was restored or recovered, so its Kafka listener is closed to keep brokers from "
    "deleting topics; stop all brokers, copy their log directories, move each __cluster_metadata-0 "
    "aside, and run `kvorumctl cluster resume --brokers-stopped`";

inline constexpr char kHandedBackMessage[] =
    "this cluster was handed back to KRaft; restart its controllers with kafka-server-start.sh";

// Returns true if the cluster came from a KRaft quorum that controller.quorum.voters defined. The
// voters of such a quorum have no directory ids.
inline bool HasStaticQuorum(const v1::KafkaClusterRecord& cluster) {
  return !cluster.kraft_voters().empty() && cluster.kraft_voters(0).directory_id().empty();
}

// Returns null if none of `voters` has this id.
template <typename Voters>
const v1::KafkaVoter* FindKafkaVoter(const Voters& voters, int32_t node_id) {
  for (const v1::KafkaVoter& voter : voters) {
    if (voter.node_id() == node_id) {
      return &voter;
    }
  }
  return nullptr;
}

// Records whether this is a Kafka cluster, and the voters that its brokers know.
struct KafkaImage {
  std::shared_ptr<const v1::KafkaClusterRecord> cluster;    // null unless Kafka is enabled
  std::shared_ptr<const v1::KafkaQuorumRecord> quorum;      // null until a leader has written it
  std::shared_ptr<const v1::StalledBrokersRecord> stalled;  // null if no broker is stalled
  std::shared_ptr<const v1::KafkaHistoryRecord> history;    // null until a leader writes it
  uint64_t state_hash = 0;

  bool is_enabled() const { return cluster != nullptr; }
  // Returns true if a restore or a recovery has closed the listener, and it is not resumed yet.
  bool IsHeld(uint64_t generation) const {
    return is_enabled() && cluster->generation() != generation;
  }
  // Returns true if the final record of this generation was written.
  bool IsHandedBack(uint64_t generation) const {
    return is_enabled() && cluster->generation() == generation && cluster->final_offset() > 0;
  }
  // Returns null if the brokers know no voter with this id.
  const v1::KafkaVoter* FindVoter(int32_t node_id) const;
  const v1::KafkaHistoryRecord& known_history() const {
    return history == nullptr ? v1::KafkaHistoryRecord::default_instance() : *history;
  }
  const v1::StalledBrokersRecord& stalled_brokers() const {
    return stalled == nullptr ? v1::StalledBrokersRecord::default_instance() : *stalled;
  }

  void Replay(const v1::StalledBrokersRecord& record, Offset offset);
  void Replay(const v1::KafkaClusterRecord& record, Offset offset);
  void Replay(const v1::KafkaHistoryRecord& record, Offset offset);
  void Replay(const v1::KafkaQuorumRecord& record, Offset offset);

  // Yields the records that recreate the image, which it borrows.
  struct Cursor {
    const v1::KafkaClusterRecord* cluster;
    const v1::KafkaQuorumRecord* quorum;
    const v1::StalledBrokersRecord* stalled;
    const v1::KafkaHistoryRecord* history;

    bool Next(v1::MetadataRecord& record);
  };
  Cursor Records() const { return {cluster.get(), quorum.get(), stalled.get(), history.get()}; }
  std::string ToText() const;
};

EntityId EntityOf(const v1::KafkaClusterRecord& record);
EntityId EntityOf(const v1::StalledBrokersRecord& record);
EntityId EntityOf(const v1::KafkaHistoryRecord& record);
EntityId EntityOf(const v1::KafkaQuorumRecord& record);

}  // namespace kvorum
