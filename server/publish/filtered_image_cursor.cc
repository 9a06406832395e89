#include "server/publish/filtered_image_cursor.h"

#include <cstdint>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

namespace kvorum::publish {
namespace {

using Sources = std::deque<FilteredImageCursor::Source>;

template <typename Map>
using IteratorOf = typename Map::const_iterator;

// Enumerates the topics in a filter's scope from the narrowest index. Borrows its arguments.
class ScopedTopics {
 public:
  ScopedTopics(const MetadataImage& image, const SubscriptionFilter& filter)
      : image_(image), filter_(filter), next_id_(filter.topic_ids().begin()) {
    if (filter.is_by_topic()) {
      return;
    }
    if (filter.is_by_host()) {
      hosted_ = image.topics().hosted.lower_bound(HostedTopic{*filter.host(), Uuid()});
    } else {
      all_ = image.topics().by_id.begin();
    }
  }

  // Returns null at the end.
  const Topic* Next() {
    const TopicsImage& topics = image_.topics();
    const Topic* topic = nullptr;
    if (all_ != topics.by_id.end()) {
      topic = &all_->value;
      ++all_;
    } else if (hosted_ != topics.hosted.end() && hosted_->key.broker == filter_.host()) {
      topic = topics.Find(hosted_->key.topic_id);
      ++hosted_;
    } else {
      topic = NextSelected();
      while (topic != nullptr && !filter_.HasInScope(image_, topic)) {
        topic = NextSelected();
      }
    }
    return topic;
  }

 private:
  // Returns the topics that are selected by name, and then the others that are selected by id.
  const Topic* NextSelected() {
    const TopicsImage& topics = image_.topics();
    const auto& ranges = filter_.topic_names().ranges();
    while (true) {
      if (named_ != topics.by_name.end() && ranges[ranges_begun_ - 1].Contains(named_->key)) {
        const Topic* topic = topics.Find(named_->value.id);
        ++named_;
        return topic;
      }
      if (ranges_begun_ == ranges.size()) {
        break;
      }
      named_ = topics.by_name.lower_bound(std::string_view(ranges[ranges_begun_++].start));
    }
    while (next_id_ != filter_.topic_ids().end()) {
      const Topic* topic = topics.Find(*next_id_++);
      if (topic != nullptr && !filter_.topic_names().Contains(*topic->name)) {
        return topic;
      }
    }
    return nullptr;
  }

  const MetadataImage& image_;
  const SubscriptionFilter& filter_;
  IteratorOf<decltype(TopicsImage::by_id)> all_;
  IteratorOf<decltype(TopicsImage::hosted)> hosted_;
  IteratorOf<decltype(TopicsImage::by_name)> named_;
  size_t ranges_begun_ = 0;
  std::set<Uuid>::const_iterator next_id_;
};

// Returns the first wanted partition at or after `first`, or the partition count if there is none.
int32_t NextPartition(const SubscriptionFilter& filter, const Topic& topic, int32_t first) {
  if (!filter.WantsKind("partition")) {
    return topic.partition_count();
  }
  if (!filter.is_by_host()) {
    return first;
  }
  int32_t next = topic.partition_count();
  topic.partitions.VisitHostedBy(*filter.host(), first, [&next](int32_t index, const Partition&) {
    next = index;
    return false;
  });
  return next;
}

template <typename Image>
void AddWhole(const Image& domain, Sources& sources) {
  sources.emplace_back([cursor = domain.Records()](v1::MetadataRecord& record) mutable {
    return cursor.Next(record);
  });
}

// Each AddSources adds the candidates of one domain. Most domains hold a single kind of record.
template <typename Image>
void AddSources(const Image& domain, const MetadataImage& /*image*/,
                const SubscriptionFilter& filter, Sources& sources) {
  v1::MetadataRecord first;
  if (domain.Records().Next(first) && filter.WantsRecord(first)) {
    AddWhole(domain, sources);
  }
}

void AddSources(const TopicsImage& /*domain*/, const MetadataImage& image,
                const SubscriptionFilter& filter, Sources& sources) {
  if (!filter.WantsKind("topic") && !filter.WantsKind("partition")) {
    return;
  }
  sources.emplace_back([&filter, scope = ScopedTopics(image, filter),
                        topic = static_cast<const Topic*>(nullptr),
                        index = int32_t{0}](v1::MetadataRecord& record) mutable {
    if (topic != nullptr && index < topic->partition_count()) {
      topic->partitions.Find(index)->ToRecord(topic->id, index, *record.mutable_partition());
      index = NextPartition(filter, *topic, index + 1);
      return true;
    }
    topic = scope.Next();
    if (topic == nullptr) {
      return false;
    }
    *record.mutable_topic() = topic->ToRecord();
    index = NextPartition(filter, *topic, 0);
    return true;
  });
}

void AddSources(const ConfigsImage& domain, const MetadataImage& image,
                const SubscriptionFilter& filter, Sources& sources) {
  constexpr auto kTopic = v1::CONFIG_RESOURCE_TYPE_TOPIC;
  if (!filter.WantsKind("config") && !filter.WantsKind(kSecretsKind)) {
    return;
  }
  if (!filter.is_by_topic() && !filter.is_by_host()) {
    AddWhole(domain, sources);
    return;
  }
  const auto& configs = domain.configs;
  sources.emplace_back([&configs, at = configs.begin()](v1::MetadataRecord& record) mutable {
    if (at != configs.end() && at->key.type == kTopic) {
      at = configs.lower_bound(ConfigKey{static_cast<v1::ConfigResourceType>(kTopic + 1), {}, {}});
    }
    if (at == configs.end()) {
      return false;
    }
    *record.mutable_config() = *at->value;
    ++at;
    return true;
  });
  sources.emplace_back([&configs, scope = ScopedTopics(image, filter), at = configs.end(),
                        name = std::string_view()](v1::MetadataRecord& record) mutable {
    while (at == configs.end() || at->key.type != kTopic || at->key.resource != name) {
      const Topic* topic = scope.Next();
      if (topic == nullptr) {
        return false;
      }
      name = *topic->name;
      at = configs.lower_bound(ConfigKey{kTopic, name, {}});
    }
    *record.mutable_config() = *at->value;
    ++at;
    return true;
  });
}

void AddSources(const EntriesImage& domain, const MetadataImage& /*image*/,
                const SubscriptionFilter& filter, Sources& sources) {
  if (!filter.WantsKind("entry")) {
    return;
  }
  if (filter.entry_names().empty()) {
    AddWhole(domain, sources);
    return;
  }
  const auto& entries = domain.entries;
  const auto& ranges = filter.entry_names().ranges();
  sources.emplace_back([&entries, &ranges, at = entries.end(), first = EntryKey(),
                        begun = size_t{0}](v1::MetadataRecord& record) mutable {
    while (at == entries.end() || at->key.name_space != first.name_space ||
           (ranges[begun - 1].is_exact ? at->key.key != first.key
                                       : !at->key.key.starts_with(first.key))) {
      if (begun == ranges.size()) {
        return false;
      }
      const std::string_view start = ranges[begun++].start;
      const size_t slash = start.find('/');  // a namespace contains none
      first = {start.substr(0, slash), start.substr(slash + 1)};
      at = entries.lower_bound(first);
    }
    at->value->ToRecord(*record.mutable_entry());
    ++at;
    return true;
  });
}

}  // namespace

FilteredImageCursor::FilteredImageCursor(std::shared_ptr<const MetadataImage> image,
                                         std::shared_ptr<const SubscriptionFilter> filter)
    : image_(std::move(image)), filter_(std::move(filter)) {
  std::apply(
      [this](const auto&... domains) { (AddSources(*domains, *image_, *filter_, sources_), ...); },
      image_->images());
}

bool FilteredImageCursor::Next(v1::MetadataRecord& record) {
  while (!sources_.empty()) {
    if (!sources_.front()(record)) {
      sources_.pop_front();
      continue;
    }
    ++examined_;
    if (filter_->WantsRecord(record)) {
      return true;
    }
  }
  return false;
}

}  // namespace kvorum::publish
