#include "server/controller/log_ends.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/errors.h"

namespace kvorum::controller {

absl::Status LogEnds::Check(const v1::HeartbeatRequest& request) {
  if (request.log_ends_size() > kMaxInRequest) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("log_ends has {} items; send at most {} in one request",
                                 request.log_ends_size(), kMaxInRequest));
  }
  for (const v1::PartitionLogEnd& end : request.log_ends()) {
    if (!Uuid::FromBytes(end.topic_id()).has_value() || end.leader_epoch() < -1 ||
        end.log_end_offset() < 0) {
      return MakeError(
          ErrorReason::INVALID_REQUEST,
          fmt::format("log_ends: a topic_id of {} bytes, leader_epoch {} and log_end_offset {}; "
                      "give 16 bytes, an epoch from -1 and an offset from 0",
                      end.topic_id().size(), end.leader_epoch(), end.log_end_offset()));
    }
  }
  return absl::OkStatus();
}

void LogEnds::Add(const v1::HeartbeatRequest& request, const MetadataImage& image) {
  const BrokerId broker(request.broker_id());
  for (const v1::PartitionLogEnd& end : request.log_ends()) {
    const PartitionKey key{*Uuid::FromBytes(end.topic_id()), end.partition_index()};
    const Topic* topic = image.topics().Find(key.topic_id);
    const auto partition = topic == nullptr ? std::nullopt : topic->partitions.Find(key.index);
    if (!partition.has_value() || !Contains(partition->replicas, broker)) {
      continue;  // the topic is not in the backup, or the replica has moved since
    }
    Best& best = best_[key];
    const std::pair told(end.leader_epoch(), end.log_end_offset());
    const std::pair known(best.leader_epoch, best.log_end_offset);
    if (told > known) {
      best = {end.leader_epoch(), end.log_end_offset(), {broker}};
    } else if (told == known && !Contains(best.holders, broker)) {
      best.holders.push_back(broker);
    }
  }
  if (!request.log_ends().empty() || request.log_ends_are_told()) {
    speakers_.insert(broker);
  }
}

std::optional<BrokerId> LogEnds::MostComplete(const PartitionKey& key,
                                              BrokerId last_known_leader) const {
  const auto best = best_.find(key);
  if (best == best_.end()) {
    return std::nullopt;
  }
  const BrokerList& holders = best->second.holders;
  return Contains(holders, last_known_leader) ? last_known_leader : holders.front();
}

void LogEnds::Clear() {
  best_.clear();
  speakers_.clear();
}

}  // namespace kvorum::controller
