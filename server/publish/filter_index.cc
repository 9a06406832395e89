#include "server/publish/filter_index.h"

#include <string>

#include "server/commands/entries/entries_commands.h"

namespace kvorum::publish {
namespace {

constexpr std::string_view kAllTopics = "*topics";  // a group that is not a kind

template <typename Set>
void Toggle(Set& set, const typename Set::value_type& value, bool is_added) {
  if (is_added) {
    set.insert(value);
  } else {
    set.erase(value);
  }
}

}  // namespace

void FilterIndex::Names::Update(const NameSet& names, uint64_t id, bool is_added) {
  for (const NameRange& range : names.ranges()) {
    Toggle(ranges_, {range.start, range.is_exact, id}, is_added);
    if (range.is_exact) {
      continue;
    }
    size_t& count = prefix_lengths_[range.start.size()];
    count = is_added ? count + 1 : count - 1;
    if (count == 0) {
      prefix_lengths_.erase(range.start.size());
    }
  }
}

template <typename Visitor>
void FilterIndex::Names::VisitMatches(std::string_view name, const Visitor& visit) const {
  const auto visit_range = [&](std::string_view start, bool is_exact) {
    for (auto it = ranges_.lower_bound({start, is_exact, 0});
         it != ranges_.end() && std::get<0>(*it) == start && std::get<1>(*it) == is_exact; ++it) {
      visit(std::get<2>(*it));
    }
  };
  visit_range(name, /*is_exact=*/true);
  for (auto it = prefix_lengths_.begin(); it != prefix_lengths_.end() && it->first <= name.size();
       ++it) {
    visit_range(name.substr(0, it->first), /*is_exact=*/false);
  }
}

void FilterIndex::Update(const SubscriptionFilter& filter, bool is_added) {
  const uint64_t id = filter.id();
  for (const std::string& kind : SubscriptionFilter::AllKinds()) {
    if (!filter.WantsKind(kind)) {
      continue;
    }
    if (kind == "entry" && !filter.entry_names().empty()) {
      entries_.Update(filter.entry_names(), id, is_added);
    } else {
      Toggle(by_group_[kind], id, is_added);
    }
  }
  if (!filter.WantsKindsOfTopics() && !filter.WantsKind(kSecretsKind)) {
    return;
  }
  if (!filter.is_by_topic()) {
    Toggle(by_group_[kAllTopics], id, is_added);
  }
  topics_.Update(filter.topic_names(), id, is_added);
  for (const Uuid& topic_id : filter.topic_ids()) {
    Toggle(topic_ids_, {topic_id, id}, is_added);
  }
}

std::map<uint64_t, Candidates> FilterIndex::Match(const std::vector<v1::MetadataRecord>& records,
                                                  const TouchedTopics& touched) const {
  std::map<uint64_t, Candidates> matches;
  std::set<std::string_view> groups;
  for (size_t i = 0; i < records.size(); ++i) {
    const auto add = [&matches, i](uint64_t id) {
      std::vector<size_t>& indexes = matches[id].indexes;
      if (indexes.empty() || indexes.back() != i) {
        indexes.push_back(i);
      }
    };
    const v1::MetadataRecord& record = records[i];
    const TouchedTopics::Change* change = touched.OfRecord(i).topic;
    groups.insert(change == nullptr ? KindOf(record) : kAllTopics);
    if (record.has_entry()) {
      entries_.VisitMatches(EntryResourceName(record.entry().namespace_(), record.entry().key()),
                            add);
    } else if (record.has_remove_entry()) {
      const v1::RemoveEntryRecord& entry = record.remove_entry();
      entries_.VisitMatches(EntryResourceName(entry.namespace_(), entry.key()), add);
    } else if (change != nullptr && (change->before != nullptr || change->after != nullptr)) {
      const Topic& topic = change->before != nullptr ? *change->before : *change->after;
      topics_.VisitMatches(*topic.name, add);
      for (auto it = topic_ids_.lower_bound({topic.id, 0});
           it != topic_ids_.end() && it->first == topic.id; ++it) {
        add(it->second);
      }
    }
  }
  for (const std::string_view group : groups) {
    if (const auto found = by_group_.find(group); found != by_group_.end()) {
      for (const uint64_t id : found->second) {
        matches[id].is_all = true;
      }
    }
  }
  return matches;
}

}  // namespace kvorum::publish
