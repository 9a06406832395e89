#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/commands/common/command.h"
#include "server/commands/policies/violations.h"

namespace kvorum {

// Applies the topic policies and the caller's mutation quota to the items of one command. An item
// is refused with POLICY_VIOLATION if it adds or worsens a violation. This must be an item's last
// check, because later items are checked against the result of the accepted ones.
class PolicyCheck {
 public:
  explicit PolicyCheck(const CommandContext& context)
      : context_(context), policies_(context.image.policies()), configs_(context.image) {}

  absl::Status Create(const Topic& topic, const std::vector<BrokerList>& partitions,
                      const std::vector<v1::MetadataRecord>& configs);
  absl::Status AddPartitions(const Topic& topic, const std::vector<BrokerList>& added);
  absl::Status Reassign(const Topic& topic, const Partition& partition, size_t replicas);
  // Takes the records of a topic's configs, or of the brokers' configs that topics inherit.
  absl::Status ChangeConfigs(const std::vector<v1::MetadataRecord>& records);
  absl::Status Delete(const Topic& topic);

 private:
  // `before` is null for a new topic.
  absl::Status Change(const TopicFacts* before, const TopicFacts& after);
  // Returns the message of the first new or worse violation, or an empty string.
  std::string Compare(const TopicPolicy& policy, const TopicFacts* before, const TopicFacts& after);
  absl::Status ChangeDefault(std::string_view broker_key, const ConfigOverlay& changed);
  // Returns the refusal, or records a warning and returns OK. `topic` is null if it is hidden.
  absl::Status Enforce(const TopicPolicy& policy, const Topic* topic, std::string_view violation);
  // Charges the mutation quota, and keeps the warning if the item is accepted.
  absl::Status Finish(absl::Status verdict, int32_t mutations);

  const CommandContext& context_;
  const PoliciesImage& policies_;
  ConfigOverlay configs_;
  std::map<std::string_view, int64_t> added_partitions_;  // by policy
  std::string warning_;                                   // the first of the current item
};

}  // namespace kvorum
