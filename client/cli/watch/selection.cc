#include "client/cli/watch/selection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "client/common/text/record_kind.h"
#include "client/common/text/value_parser.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

// Returns the filter kind for `word`, which can also be a kvorumctl noun or a record name that
// `watch` prints.
std::string FilterKindOf(const std::string& word) {
  static const auto& nouns =
      *new std::map<std::string, std::string>{{"acl", "access_control_entry"},
                                              {"credential", "user_scram_credential"},
                                              {"feature", "feature_level"},
                                              {"producer_id", "producer_ids"},
                                              {"quota", "client_quota"}};
  const std::string kind =
      absl::StrReplaceAll(absl::AsciiStrToLower(std::string(Trim(word))), {{"-", "_"}});
  return nouns.contains(kind) ? nouns.at(kind) : KindOfField(kind);
}

std::set<std::string> StreamedKinds() {
  constexpr int kFirstPrivateField = 60;  // see record.proto
  const google::protobuf::Descriptor& record = *v1::MetadataRecord::descriptor();
  std::set<std::string> kinds;
  for (int i = 0; i < record.field_count(); ++i) {
    if (record.field(i)->number() < kFirstPrivateField) {
      kinds.insert(KindOfField(std::string(record.field(i)->name())));
    }
  }
  kinds.erase("");
  return kinds;
}

}  // namespace

void AddSelectionFlags(CLI::App& watch, SelectionArgs& args) {
  const std::string kinds =
      absl::StrReplaceAll(fmt::format("{}", fmt::join(StreamedKinds(), ",")), {{"_", "-"}});
  watch
      .add_option("--kind", args.kinds,
                  "Show only these kinds of entities, for example topic,broker")
      ->delimiter(',')
      ->type_name(fmt::format("{{{}}}", kinds))
      ->check([kinds](const std::string& word) {
        return StreamedKinds().contains(FilterKindOf(word))
                   ? ""
                   : Format("{} is not one of {}", word, kinds);
      });
  watch
      .add_option("--topic", args.topics,
                  "Show only these topics, with their partitions and configs")
      ->delimiter(',');
  // Use a callback, because CLI11 treats an empty value of an optional as absent.
  watch.add_option_function<std::string>(
      "--prefix", [&args](const std::string& text) { args.prefix = text; },
      "Show only entries whose keys have this prefix");
  watch.add_option_function<std::string>(
      "--namespace", [&args](const std::string& text) { args.name_space = text; },
      "Show only entries in this namespace (default with --prefix: the default namespace)");
}

WatchSelection::WatchSelection(const SelectionArgs& args)
    : topics_(args.topics.begin(), args.topics.end()),
      is_by_key_(args.prefix.has_value() || args.name_space.has_value()),
      prefix_(args.prefix.value_or("")),
      namespace_(args.name_space.value_or("")) {
  for (const std::string& word : args.kinds) {
    kinds_.insert(FilterKindOf(word));
  }
  if (!topics_.empty() &&
      kinds_.count("topic") + kinds_.count("partition") + kinds_.count("config") == 0) {
    kinds_.insert({"topic", "partition", "config"});
  }
  if (is_by_key_) {
    kinds_.insert("entry");
  }
}

v1::SubscribeFilter WatchSelection::ToFilter() const {
  v1::SubscribeFilter filter;
  filter.mutable_kinds()->Assign(kinds_.begin(), kinds_.end());
  filter.mutable_topic_names()->Assign(topics_.begin(), topics_.end());
  if (is_by_key_) {
    v1::EntryRange& range = *filter.add_entries();
    range.set_namespace_(namespace_);
    range.set_prefix(prefix_);
  }
  return filter;
}

std::optional<CallError> WatchSelection::LookUpTopics(const CommandContext& context) {
  topic_ids_.emplace();
  for (const std::string& name : topics_) {
    v1::GetTopicRequest request;
    request.mutable_topic()->set_name(name);
    request.mutable_page()->set_page_size(1);
    const Result<v1::GetTopicResponse> answer = context.client->GetTopic(std::move(request));
    if (answer.ok()) {
      topic_ids_->insert(answer->topic().topic_id());
    } else if (answer.error().code != grpc::StatusCode::NOT_FOUND) {
      return answer.error();
    }
  }
  return std::nullopt;
}

bool WatchSelection::Takes(const v1::MetadataRecord& record) {
  if (topic_ids_.has_value() && topics_.contains(record.topic().name())) {
    topic_ids_->insert(IdText(record.topic().topic_id()));
  }
  if (is_all()) {
    return true;
  }
  const std::string kind = FilterKindOf(RecordKind(record));
  if (!kinds_.contains(kind)) {
    return false;
  }
  const auto takes_entry = [this](const auto& entry) {
    return !is_by_key_ || (entry.namespace_() == namespace_ && entry.key().starts_with(prefix_));
  };
  const auto takes_config = [this](const auto& config) {
    return config.resource_type() == v1::CONFIG_RESOURCE_TYPE_TOPIC &&
           topics_.contains(config.resource_name());
  };
  if (kind == "entry") {
    return record.has_entry() ? takes_entry(record.entry()) : takes_entry(record.remove_entry());
  }
  if (topics_.empty()) {
    return true;
  }
  if (kind == "config") {
    return record.has_config() ? takes_config(record.config())
                               : takes_config(record.remove_config());
  }
  if (kind == "topic") {
    return topics_.contains(record.has_topic() ? record.topic().name()
                                               : record.remove_topic().name());
  }
  return kind != "partition" || !topic_ids_.has_value() ||
         topic_ids_->contains(IdText(record.has_partition()
                                         ? record.partition().topic_id()
                                         : record.partition_change().topic_id()));
}

}  // namespace kvorum::client::cli
