#include "server/publish/subscription_filter.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "client/common/text/record_kind.h"
#include "client/common/text/utf8.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/overloaded.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/ephemeral_nodes.h"
#include "server/commands/entries/entries_commands.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum::publish {
namespace {

constexpr int kMaxKinds = 64;
constexpr int kMaxTopicNames = 1'000;
constexpr int kMaxTopicPrefixes = 100;
constexpr int kMaxTopicIds = 1'000;
constexpr int kMaxEntryRanges = 100;
constexpr size_t kBytesPerItem = 128;  // in the filter and in the index, without the text

// By the number of the record's field.
const std::map<int, std::string>& KindsByField() {
  static const auto& kinds = *[] {
    auto* made = new std::map<int, std::string>();
    const auto* oneof = v1::MetadataRecord::descriptor()->oneof_decl(0);
    for (int i = 0; i < oneof->field_count(); ++i) {
      const auto* field = oneof->field(i);
      v1::MetadataRecord record;
      record.GetReflection()->MutableMessage(&record, field);
      made->emplace(field->number(),
                    IsPrivate(record) ? "" : KindOfField(std::string(field->name())));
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
  for (const std::string& text : texts) {
    if (text.size() > kMaxTopicNameBytes) {
      return InvalidRequest(fmt::format("filter.{} has an item of {} bytes, at most {} are allowed",
                                        field, text.size(), kMaxTopicNameBytes));
    }
  }
  std::set<std::string, std::less<>> parsed(texts.begin(), texts.end());
  if (parsed.contains("")) {
    return InvalidRequest(fmt::format("filter.{} has an empty item", field));
  }
  return parsed;
}

absl::Status CheckNodeFilter(const v1::SubscribeRequest& request) {
  const v1::SubscribeFilter& wire = request.filter();
  if (BrokerId(wire.hosted_by_node()) < kFirstEphemeralId || wire.topic_names().empty() ||
      request.has_broker_id() || !wire.kinds().empty() || !wire.topic_prefixes().empty() ||
      !wire.topic_ids().empty() || !wire.entries().empty()) {
    return InvalidRequest(
        "filter.hosted_by_node takes the id of an ephemeral node; set topic_names with it, but no "
        "other filter field and no broker_id");
  }
  return absl::OkStatus();
}

// Each length precedes its text, so that no two filters have the same canonical form.
void AppendCanonical(const std::set<std::string, std::less<>>& texts, std::string& canonical) {
  canonical += fmt::format("/{}", texts.size());
  for (const std::string& text : texts) {
    canonical += fmt::format(":{}:{}", text.size(), text);
  }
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
  if (wire.hosted_by_broker()) {
    if (!request.has_broker_id()) {
      return InvalidRequest("filter.hosted_by_broker needs broker_id");
    }
    filter->host_ = BrokerId(request.broker_id());
  }
  if (wire.has_hosted_by_node()) {
    KVORUM_RETURN_IF_ERROR(CheckNodeFilter(request));
    filter->host_ = BrokerId(wire.hosted_by_node());
    filter->kinds_ = {"partition", "topic"};
    filter->is_of_node_ = true;
  }
  std::string canonical = fmt::format("{} {}", filter->is_of_node_ ? "node" : "host",
                                      filter->host_.value_or(BrokerId(-1)));
  AppendCanonical(filter->kinds_, canonical);
  KVORUM_RETURN_IF_ERROR(filter->ParseTopics(wire, canonical));
  KVORUM_RETURN_IF_ERROR(filter->ParseEntryRanges(wire, canonical));
  filter->id_ = std::max<uint64_t>(1, Hash64(canonical, 0));
  return filter;
}

absl::Status SubscriptionFilter::ParseTopics(const v1::SubscribeFilter& wire,
                                             std::string& canonical) {
  KVORUM_ASSIGN_OR_RETURN(const auto names,
                          ParseTexts(wire.topic_names(), "topic_names", kMaxTopicNames));
  KVORUM_ASSIGN_OR_RETURN(const auto prefixes,
                          ParseTexts(wire.topic_prefixes(), "topic_prefixes", kMaxTopicPrefixes));
  KVORUM_ASSIGN_OR_RETURN(const auto ids, ParseTexts(wire.topic_ids(), "topic_ids", kMaxTopicIds));
  for (const std::string& text : ids) {
    const std::optional<Uuid> topic_id = ParseTopicId(text);
    if (!topic_id.has_value()) {
      return InvalidRequest(
          fmt::format("filter.topic_ids has \"{}\", which is not a topic id", CutText(text, 64)));
    }
    ids_.insert(*topic_id);
  }
  std::vector<NameRange> ranges;
  for (const auto* texts : {&names, &prefixes}) {
    AppendCanonical(*texts, canonical);
    for (const std::string& text : *texts) {
      ranges.push_back({text, /*is_exact=*/texts == &names});
    }
  }
  topic_names_ = NameSet(std::move(ranges));
  for (const Uuid& topic_id : ids_) {
    canonical += topic_id.ToBytes();
  }
  return absl::OkStatus();
}

absl::Status SubscriptionFilter::ParseEntryRanges(const v1::SubscribeFilter& wire,
                                                  std::string& canonical) {
  if (wire.entries_size() > kMaxEntryRanges) {
    return InvalidRequest(fmt::format("filter.entries has {} items, at most {} are allowed",
                                      wire.entries_size(), kMaxEntryRanges));
  }
  std::set<std::tuple<std::string_view, std::string_view, bool>> sorted;
  for (const v1::EntryRange& range : wire.entries()) {
    if (const absl::Status status = ValidateEntryPrefix(range.namespace_(), range.prefix());
        !status.ok()) {
      return InvalidRequest(fmt::format("filter.entries: {}", MessageOf(status)));
    }
    if (range.exact() && range.prefix().empty()) {
      return InvalidRequest("filter.entries: exact needs the key as prefix");
    }
    sorted.emplace(range.namespace_(), range.prefix(), range.exact());
  }
  std::vector<NameRange> ranges;
  for (const auto& [name_space, prefix, is_exact] : sorted) {
    canonical += fmt::format("/entries {}/{}:{}:{}", name_space, is_exact, prefix.size(), prefix);
    ranges.push_back({EntryResourceName(name_space, prefix), is_exact});
  }
  entry_names_ = NameSet(std::move(ranges));
  return absl::OkStatus();
}

size_t SubscriptionFilter::MemoryBytes() const {
  size_t bytes = (kinds_.size() + ids_.size()) * kBytesPerItem;
  for (const NameSet* names : {&topic_names_, &entry_names_}) {
    for (const NameRange& range : names->ranges()) {
      bytes += kBytesPerItem + range.start.size();
    }
  }
  return bytes;
}

bool SubscriptionFilter::WantsRecord(const v1::MetadataRecord& record) const {
  const auto wants = [this](const auto& entry) {
    return entry_names_.empty() ||
           entry_names_.Contains(EntryResourceName(entry.namespace_(), entry.key()));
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
  if (!is_by_topic() || (id.has_value() && ids_.contains(*id)) ||
      (name.has_value() && topic_names_.Contains(*name))) {
    return true;
  }
  const bool needs_id = !id.has_value() && !ids_.empty();
  const bool needs_name = !name.has_value() && !topic_names_.empty();
  return needs_id || needs_name ? std::nullopt : std::optional(false);
}

bool SubscriptionFilter::HasInScope(const MetadataImage& image, const Topic* topic) const {
  return topic != nullptr && WantsTopic(*topic) &&
         (!host_.has_value() || image.topics().hosted.Contains(HostedTopic{*host_, topic->id}));
}

}  // namespace kvorum::publish
