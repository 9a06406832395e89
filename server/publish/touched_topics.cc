#include "server/publish/touched_topics.h"

#include <optional>
#include <string_view>

#include "server/publish/subscription_filter.h"

namespace kvorum::publish {
namespace {

// Returns the topic of each record, or nullopt if it has none. `before` is the image before the
// records. A config refers to its topic by name, and a name can move to another topic within a
// commit.
std::vector<std::optional<Uuid>> TopicsOf(const std::vector<v1::MetadataRecord>& records,
                                          const MetadataImage& before) {
  std::map<std::string_view, std::optional<Uuid>> names;  // created or deleted by these records
  std::vector<std::optional<Uuid>> topics;
  topics.reserve(records.size());
  for (const v1::MetadataRecord& record : records) {
    std::optional<Uuid> id = TopicOf(record);
    if (record.has_topic()) {
      names[record.topic().name()] = id;
    } else if (record.has_remove_topic()) {
      names[record.remove_topic().name()] = std::nullopt;
    } else if (const auto name = ConfiguredTopicOf(record)) {
      const Topic* topic = before.topics().Find(*name);
      const auto changed = names.find(*name);
      if (changed != names.end()) {
        id = changed->second;
      } else if (topic != nullptr) {
        id = topic->id;
      }
    }
    topics.push_back(id);
  }
  return topics;
}

}  // namespace

BrokerList ReplicasOf(const Topic* topic, int32_t index) {
  return topic != nullptr && index < topic->partition_count()
             ? topic->partitions.Find(index)->replicas
             : BrokerList();
}

TouchedTopics::TouchedTopics(const std::vector<v1::MetadataRecord>& records,
                             const MetadataImage& before, const MetadataImage& after)
    : subjects_(records.size()) {
  const std::vector<std::optional<Uuid>> ids = TopicsOf(records, before);
  for (size_t i = 0; i < records.size(); ++i) {
    if (!ids[i].has_value()) {
      continue;
    }
    const auto [place, is_new] = topics_.try_emplace(*ids[i]);
    auto& [id, topic] = *place;
    if (is_new) {
      topic.before = before.topics().Find(id);
      topic.after = after.topics().Find(id);
    }
    Subject& subject = subjects_[i];
    subject.topic = &topic;
    if (const std::optional<int32_t> index = PartitionOf(records[i])) {
      subject.is_partition = true;
      subject.replicas = {ReplicasOf(topic.before, *index), ReplicasOf(topic.after, *index)};
      if (subject.replicas.before != subject.replicas.after) {
        topic.moved.emplace(*index, subject.replicas);
      }
    }
  }
}

}  // namespace kvorum::publish
