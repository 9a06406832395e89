#include "server/publish/subscription_filter.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "client/common/text/record_kind.h"
#include "client/common/text/utf8.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/overloaded.h"
#include "server/base/status_macros.h"
#include "server/metadata/entries/entries_commands.h"
#include "server/metadata/record_visit.h"

namespace kvorum::publish {
namespace {

constexpr int kMaxKinds = 64;
constexpr int kMaxTopicNames = 1'000;
constexpr int kMaxTopicPrefixes = 100;
constexpr int kMaxTopicIds = 1'000;
constexpr int kMaxEntryRanges = 100;

// By the number of the record's field.
const std::map<int, std::string>& KindsByField() {
  static const auto& kinds = *[] {
    auto* made = new std::map<int, std::string>();
    const auto* oneof = v1::MetadataRecord::descriptor()->oneof_decl(0);
    for (int i = 0; i < oneof->field_count(); ++i) {
      const auto* field = oneof->field(i);
      v1::MetadataRecord record;
      record.GetReflection()->MutableMessage(&record, field);
      made->emplace(field->number(), IsPrivate(record) ? "" : KindOfField(field->name()));
    }
    return made;
  }();
  return kinds;
}

absl::StatusOr<std::set<std::string, std::less<>>> ParseTexts(
    const google::protobuf::RepeatedPtrField<std::string>& texts, std::string_view field,
    int limit) {
  if (texts.size() > limit) {
    return InvalidRequest(
        fmt::format("filter.{} has {} items, at most {} are allowed", field, texts.size(), limit));
  }
  std::set<std::string, std::less<>> parsed(texts.begin(), texts.end());
  if (parsed.contains("")) {
    return InvalidRequest(fmt::format("filter.{} has an empty item", field));
  }
  return parsed;
}

template <typename Record>
concept HasTopicId = requires(const Record& record) {
  record.topic_id();
};
template <typename Record>
concept HasPartitionIndex = requires(const Record& record) {
  record.partition_index();
};

}  // namespace

std::string_view KindOf(const v1::MetadataRecord& record) {
  const bool is_secret = record.config().has_secret() || record.remove_config().was_secret();
  return KindsByField().at(is_secret ? static_cast<int>(v1::MetadataRecord::kUserScramCredential)
                                     : static_cast<int>(record.record_case()));
}

std::optional<Uuid> TopicOf(const v1::MetadataRecord& record) {
  return VisitRecord(record, [](const auto& inner) -> std::optional<Uuid> {
    if constexpr (HasTopicId<std::decay_t<decltype(inner)>>) {
      return Uuid::FromBytes(inner.topic_id());
    } else {
      return std::nullopt;
    }
  });
}

std::optional<std::string_view> ConfiguredTopicOf(const v1::MetadataRecord& record) {
  const auto name_of = [](const auto& config) -> std::optional<std::string_view> {
    return config.resource_type() == v1::CONFIG_RESOURCE_TYPE_TOPIC
               ? std::optional<std::string_view>(config.resource_name())
               : std::nullopt;
  };
  return record.has_config()          ? name_of(record.config())
         : record.has_remove_config() ? name_of(record.remove_config())
                                      : std::nullopt;
}

std::optional<int32_t> PartitionOf(const v1::MetadataRecord& record) {
  return VisitRecord(record, [](const auto& inner) -> std::optional<int32_t> {
    if constexpr (HasPartitionIndex<std::decay_t<decltype(inner)>>) {
      return inner.partition_index();
    } else {
      return std::nullopt;
    }
  });
}

const std::set<std::string>& SubscriptionFilter::AllKinds() {
  static const auto& names = *[] {
    auto* made = new std::set<std::string>();
    for (const auto& [field, kind] : KindsByField()) {
      made->insert(kind);
    }
    made->erase("");
    return made;
  }();
  return names;
}

absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> SubscriptionFilter::Parse(
    const v1::SubscribeRequest& request) {
  const v1::SubscribeFilter& wire = request.filter();
  if (wire.ByteSizeLong() == 0) {
    return nullptr;
  }
  std::shared_ptr<SubscriptionFilter> filter(new SubscriptionFilter());
  KVORUM_ASSIGN_OR_RETURN(filter->kinds_, ParseTexts(wire.kinds(), "kinds", kMaxKinds));
  for (const std::string& kind : filter->kinds_) {
    if (!AllKinds().contains(kind)) {
      return InvalidRequest(fmt::format("filter.kinds has \"{}\"; use any of {}", CutText(kind, 64),
                                        fmt::join(AllKinds(), ", ")));
    }
  }
  KVORUM_ASSIGN_OR_RETURN(filter->names_,
                          ParseTexts(wire.topic_names(), "topic_names", kMaxTopicNames));
  KVORUM_ASSIGN_OR_RETURN(filter->prefixes_,
                          ParseTexts(wire.topic_prefixes(), "topic_prefixes", kMaxTopicPrefixes));
  KVORUM_ASSIGN_OR_RETURN(const auto ids, ParseTexts(wire.topic_ids(), "topic_ids", kMaxTopicIds));
  for (const std::string& text : ids) {
    const std::optional<Uuid> id = Uuid::Parse(text);
    if (!id.has_value()) {
      return InvalidRequest(
          fmt::format("filter.topic_ids has \"{}\", which is not a topic id", CutText(text, 64)));
    }
    filter->ids_.insert(*id);
  }
  if (wire.hosted_by_broker()) {
    if (!request.has_broker_id()) {
      return InvalidRequest("filter.hosted_by_broker needs broker_id");
    }
    filter->host_ = BrokerId(request.broker_id());
  }
  KVORUM_RETURN_IF_ERROR(filter->ParseEntryRanges(wire));
  // Length before text, so that no two filters are written alike.
  std::string canonical = fmt::format("host {}", filter->host_.value_or(BrokerId(-1)));
  for (const auto* texts : {&filter->kinds_, &filter->names_, &filter->prefixes_}) {
    canonical += fmt::format("/{}", texts->size());
    for (const std::string& text : *texts) {
      canonical += fmt::format(":{}:{}", text.size(), text);
    }
  }
  for (const Uuid& id : filter->ids_) {
    canonical += id.ToBytes();
  }
  for (const auto& [name_space, prefix, is_exact] : filter->entry_ranges_) {
    canonical += fmt::format("/entries {}/{}:{}:{}", name_space, is_exact, prefix.size(), prefix);
  }
  filter->id_ = std::max<uint64_t>(1, Hash64(canonical, 0));
  return filter;
}

absl::Status SubscriptionFilter::ParseEntryRanges(const v1::SubscribeFilter& wire) {
  if (wire.entries_size() > kMaxEntryRanges) {
    return InvalidRequest(fmt::format("filter.entries has {} items, at most {} are allowed",
                                      wire.entries_size(), kMaxEntryRanges));
  }
  for (const v1::EntryRange& range : wire.entries()) {
    if (const absl::Status status = ValidateEntryPrefix(range.namespace_(), range.prefix());
        !status.ok()) {
      return InvalidRequest(fmt::format("filter.entries: {}", MessageOf(status)));
    }
    if (range.exact() && range.prefix().empty()) {
      return InvalidRequest("filter.entries: exact needs the key as prefix");
    }
    entry_ranges_.emplace(range.namespace_(), range.prefix(), range.exact());
  }
  return absl::OkStatus();
}

bool SubscriptionFilter::WantsEntry(std::string_view name_space, std::string_view key) const {
  for (const auto& [wanted, prefix, is_exact] : entry_ranges_) {
    if (name_space == wanted && (is_exact ? key == prefix : key.starts_with(prefix))) {
      return true;
    }
  }
  return entry_ranges_.empty();
}

bool SubscriptionFilter::WantsRecord(const v1::MetadataRecord& record) const {
  const auto wants = [this](const auto& entry) {
    return WantsEntry(entry.namespace_(), entry.key());
  };
  KVORUM_MUTANT(EntryRemovalUnfiltered, if (record.has_remove_entry()) return WantsKind("entry"));
  if ((record.has_entry() && !wants(record.entry())) ||
      (record.has_remove_entry() && !wants(record.remove_entry()))) {
    return false;
  }
  if (record.has_remove_topic()) {
    return WantsKindsOfTopics();
  }
  const std::string_view kind = KindOf(record);
  return !kind.empty() && WantsKind(kind);
}

bool SubscriptionFilter::WantsKindsOfTopics() const {
  return WantsKind("topic") || WantsKind("partition") || WantsKind("config");
}

bool SubscriptionFilter::WantsTopic(const Topic& topic) const {
  return MatchesTopic(topic.id, *topic.name).value_or(false);
}

std::optional<bool> SubscriptionFilter::MatchesTopic(const std::optional<Uuid>& id,
                                                     std::optional<std::string_view> name) const {
  const auto is_prefix = [&](const std::string& prefix) { return name->starts_with(prefix); };
  if (!is_by_topic() || (id.has_value() && ids_.contains(*id)) ||
      (name.has_value() && (names_.contains(*name) || std::ranges::any_of(prefixes_, is_prefix)))) {
    return true;
  }
  const bool needs_id = !id.has_value() && !ids_.empty();
  const bool needs_name = !name.has_value() && !(names_.empty() && prefixes_.empty());
  return needs_id || needs_name ? std::nullopt : std::optional(false);
}

bool SubscriptionFilter::HasInScope(const MetadataImage& image, const Topic* topic) const {
  return topic != nullptr && WantsTopic(*topic) &&
         (!host_.has_value() || image.topics().hosted.Contains(HostedTopic{*host_, topic->id}));
}

bool SubscriptionFilter::NextOfImage(const MetadataImage& image, ImageCursor& cursor,
                                     v1::MetadataRecord& record) const {
  while (cursor.Next(record)) {
    bool is_in_scope = true;
    if (record.has_topic() || record.has_partition()) {
      TopicsCursor& topics = cursor.topics();
      is_in_scope = record.has_partition() || HasInScope(image, &topics.topic());
      if (!is_in_scope || !WantsKind("partition")) {
        topics.SkipPartitions();
      } else if (host_.has_value()) {
        topics.SkipToHostedBy(*host_);
      }
    } else if (const auto name = ConfiguredTopicOf(record)) {
      is_in_scope = HasInScope(image, image.topics().Find(*name));
    }
    if (is_in_scope && WantsRecord(record)) {
      return true;
    }
  }
  return false;
}

}  // namespace kvorum::publish
