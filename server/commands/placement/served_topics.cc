#include "server/commands/placement/served_topics.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/errors.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum {

absl::Status CheckServedTopics(const v1::RegisterBrokerRequest& request) {
  const auto is_too_long = [](const std::string& name) { return name.size() > kMaxTopicNameBytes; };
  if (request.topics_size() > kMaxServedTopics ||
      std::ranges::any_of(request.topics(), is_too_long)) {
    return MakeError(ErrorReason::INVALID_REGISTRATION,
                     fmt::format("a broker can name at most {} topics of up to {} bytes each",
                                 kMaxServedTopics, kMaxTopicNameBytes));
  }
  if (request.name().size() > kMaxNodeNameBytes || !IsPrintableUtf8(request.name())) {
    return MakeError(ErrorReason::INVALID_REGISTRATION,
                     fmt::format("the node's name must be at most {} bytes of printable UTF-8",
                                 kMaxNodeNameBytes));
  }
  return absl::OkStatus();
}

bool ServesAllReplicatedTopics(const MetadataImage& image, const Broker& broker) {
  return broker.topics.empty() && image.claims().FindLease(broker.epoch) == nullptr;
}

bool ServesReplicatedTopic(const MetadataImage& image, const Broker& broker,
                           std::string_view name) {
  return !broker.is_ephemeral && (ServesAllReplicatedTopics(image, broker) ||
                                  std::ranges::binary_search(broker.topics, name));
}

absl::StatusOr<BrokersImage> BrokersServing(const MetadataImage& image, std::string_view name) {
  BrokersImage serving = image.brokers();
  for (const auto& [id, broker] : image.brokers().brokers) {
    if (!ServesReplicatedTopic(image, *broker, name)) {
      serving.brokers.Erase(id);
    }
  }
  if (serving.brokers.empty() && !image.brokers().brokers.empty()) {
    return MakeError(ErrorReason::INVALID_REPLICATION_FACTOR,
                     fmt::format("no broker serves the replicated topic '{}'; start one first, or "
                                 "create the topic with --exclusive",
                                 name));
  }
  return serving;
}

bool ServesOnlyExclusiveTopics(const MetadataImage& image, BrokerId id) {
  const TopicsImage& topics = image.topics();
  bool hosts_any = false;
  for (auto next = topics.hosted.lower_bound(HostedTopic{id, Uuid()});
       next != topics.hosted.end() && next->key.broker == id; ++next) {
    if (!topics.exclusive.Contains(next->key.topic_id)) {
      return false;
    }
    hosts_any = true;
  }
  const Broker* broker = image.brokers().Find(id);
  if (broker == nullptr) {
    return hosts_any;
  }
  if (broker->is_ephemeral || broker->topics.empty()) {
    return image.claims().FindLease(broker->epoch) != nullptr || broker->is_ephemeral;
  }
  return std::ranges::all_of(broker->topics, [&topics](const std::string& name) {
    const Topic* topic = topics.Find(name);
    return topic == nullptr || topic->is_exclusive;
  });
}

}  // namespace kvorum
