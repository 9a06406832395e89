#include "server/metadata/translation_hints.h"

#include <utility>

#include "server/metadata/common/record_visit.h"

namespace kvorum {
namespace {

// With more replicas, the hints could push a request over the limit of one batch.
constexpr int kMaxHintedReplicas = 8;

template <typename Replicas>
std::string OnlyDirectoriesOf(const BrokersImage& brokers, const Replicas& replicas) {
  std::string ids;
  ids.reserve(Uuid::kBytes * static_cast<size_t>(replicas.size()));
  bool has_any = false;
  for (const auto replica : replicas) {
    const Broker* broker = brokers.Find(BrokerId(replica));
    const bool has_one = broker != nullptr && broker->log_dirs.size() == 1;
    ids += (has_one ? broker->log_dirs.front() : Uuid()).bytes();
    has_any = has_any || has_one;
  }
  ids.resize(has_any ? ids.size() : 0);
  return ids;
}

}  // namespace

void SetOnlyDirectories(const BrokersImage& brokers, v1::PartitionRecord& record) {
  record.set_only_directories(OnlyDirectoriesOf(brokers, record.replicas()));
}

void AddKafkaHints(const MetadataImage& image, v1::PartitionRecord& record) {
  if (record.replicas_size() <= kMaxHintedReplicas && image.kafka().is_enabled()) {
    SetOnlyDirectories(image.brokers(), record);
  }
}

void AddKafkaHints(const MetadataImage& image, const Partition& before, const Partition& after,
                   v1::PartitionChangeRecord& record) {
  using Change = v1::PartitionChangeRecord;
  if (!image.kafka().is_enabled()) {
    return;
  }
  for (const auto& [field, is_unchanged] :
       {std::pair(Change::FIELD_ISR, before.isr == after.isr),
        std::pair(Change::FIELD_ADDING_REPLICAS, before.adding == after.adding),
        std::pair(Change::FIELD_REMOVING_REPLICAS, before.removing == after.removing),
        std::pair(Change::FIELD_LEADER_RECOVERY_STATE,
                  before.leader_recovery_state == after.leader_recovery_state),
        std::pair(Change::FIELD_ELIGIBLE_LEADER_REPLICAS, before.elr == after.elr),
        std::pair(Change::FIELD_LAST_KNOWN_ELR,
                  before.last_known_leader == after.last_known_leader)}) {
    if (is_unchanged) {
      record.set_unchanged_fields(record.unchanged_fields() | static_cast<uint32_t>(field));
    }
  }
  if (record.replicas_size() + record.directories_size() > 0 &&
      std::ssize(after.replicas) <= kMaxHintedReplicas) {
    record.set_only_directories(OnlyDirectoriesOf(image.brokers(), after.replicas));
  }
}

}  // namespace kvorum
