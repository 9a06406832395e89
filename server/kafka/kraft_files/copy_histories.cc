#include "server/kafka/kraft_files/copy_histories.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/kafka/properties/findings.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::kafka {
namespace {

using TopicNames = std::map<Uuid, std::string>;

TopicNames TopicsOfCopy(const ScannedDirectory& copy, v1::KafkaImportReport& report) {
  TopicNames names;
  const absl::StatusOr<KraftLog> log =
      ReadKraftLog(copy.directory, KraftLogReader::Depth::kRecords);
  if (!log.ok()) {
    AddObstacle(report, MessageOf(log.status()) + ".", "Copy the directory again.");
    return names;
  }
  for (const auto& [id, topic] : log->state.topics) {
    names[id] = topic.name;
  }
  return names;
}

// Returns the names of the topics that `other` lacks, or an empty string.
std::string TopicsOnlyIn(const TopicNames& topics, const TopicNames& other) {
  constexpr size_t kMaxNames = 20;
  std::set<std::string> names;
  for (const auto& [id, name] : topics) {
    if (!other.contains(id)) {
      names.insert(ShownText(name));
    }
  }
  const size_t shown = std::min(names.size(), kMaxNames);
  return fmt::format(
      "{}{}", fmt::join(names.begin(), std::next(names.begin(), static_cast<int>(shown)), ", "),
      shown < names.size() ? fmt::format(" and {} more", names.size() - shown) : "");
}

// Returns true if the log of `later` continues that of `earlier`, or equals it.
bool Continues(const ScannedDirectory& later, const ScannedDirectory& earlier,
               v1::KafkaImportReport& report) {
  if (!ContainsPosition(later.log.epochs, earlier.log.end)) {
    return earlier.log.end.offset == Offset(0);
  }
  // If they meet at a snapshot, they share no batch.
  if (earlier.log.batch_hashes.empty() ||
      earlier.log.end.offset.value() == later.log.epochs[0].start_offset()) {
    return TopicsOnlyIn(TopicsOfCopy(earlier, report), TopicsOfCopy(later, report)).empty();
  }
  const auto& hashes = later.log.batch_hashes;
  return std::find(hashes.rbegin(), hashes.rend(), earlier.log.batch_hashes.back()) !=
         hashes.rend();
}

using CopyHistory = std::vector<ScannedDirectory>;  // the most complete copy comes first

std::vector<CopyHistory> GroupByHistory(std::vector<ScannedDirectory> copies,
                                        v1::KafkaImportReport& report) {
  std::vector<CopyHistory> histories;
  for (ScannedDirectory& copy : copies) {
    const auto own =
        std::find_if(histories.begin(), histories.end(), [&](const CopyHistory& history) {
          return std::any_of(history.begin(), history.end(),
                             [&](const auto& later) { return Continues(later, copy, report); });
        });
    (own == histories.end() ? histories.emplace_back() : *own).push_back(std::move(copy));
  }
  return histories;
}

std::string CompareAges(const KraftLog& first, const KraftLog& second) {
  const int64_t seconds = first.last_append_time_ms / 1'000 - second.last_append_time_ms / 1'000;
  return fmt::format("The last record of the first is {} s {} than that of the second.",
                     std::abs(seconds), seconds < 0 ? "older" : "newer");
}

void ReportOtherHistory(const ScannedDirectory& kept, const ScannedDirectory& other, bool is_chosen,
                        v1::KafkaImportReport& report) {
  const TopicNames our_topics = TopicsOfCopy(kept, report);
  const TopicNames their_topics = TopicsOfCopy(other, report);
  const std::string ours = TopicsOnlyIn(our_topics, their_topics);
  const std::string theirs = TopicsOnlyIn(their_topics, our_topics);
  const std::string problem = fmt::format(
      "The copies of broker {0} in {1} and of broker {2} in {3} do not join. Either they are "
      "from different histories, or the records between them were deleted. "
      "Topics only in the first: {4}. Topics only in the second: {5}. {6}",
      kept.directory.node_id, kept.directory.path.string(), other.directory.node_id,
      other.directory.path.string(), ours.empty() ? "none" : ours, theirs.empty() ? "none" : theirs,
      CompareAges(kept.log, other.log));
  if (is_chosen) {
    report.add_notes(
        fmt::format("{} The second is left out. Stop each broker of that history, and move its "
                    "__cluster_metadata-0 aside. {}.",
                    problem, kDiscardRisks));
  } else if (kept.directory.node_id == other.directory.node_id) {
    AddObstacle(report, problem, "Use only the newest copy of each broker.");
  } else {
    AddObstacle(report, problem,
                "Name the broker whose metadata you want to keep with --history-of ID. The copy of "
                "a broker that was down undoes every later change, "
                "and that of a broker that joined an empty cluster lacks the earlier topics.");
  }
}

}  // namespace

v1::KafkaHistoryRecord KeepOneHistory(std::optional<int32_t> chosen,
                                      std::vector<ScannedDirectory>& copies,
                                      v1::KafkaImportReport& report) {
  std::vector<CopyHistory> histories = GroupByHistory(std::move(copies), report);
  const auto has_chosen = [chosen](const CopyHistory& history) {
    return std::any_of(history.begin(), history.end(), [chosen](const auto& copy) {
      return copy.directory.node_id == chosen && copy.log.end.offset > Offset(0);
    });
  };
  const bool is_chosen = std::stable_partition(histories.begin(), histories.end(), has_chosen) ==
                         histories.begin() + 1;
  if (chosen.has_value() && !is_chosen) {
    AddObstacle(report, fmt::format("Broker {} does not identify one history.", *chosen),
                "Supply exactly one copy of that broker's log.");
  }
  copies = std::move(histories.front());
  v1::KafkaHistoryRecord known;
  known.set_is_recovered(true);
  for (const ScannedDirectory& copy : copies) {
    MergeSpans(copy.log.epochs, *known.mutable_epochs());
  }
  for (size_t i = 1; i < histories.size(); ++i) {
    ReportOtherHistory(copies.front(), histories[i].front(), is_chosen, report);
    for (const ScannedDirectory& copy : histories[i]) {
      report.add_excluded_broker_ids(copy.directory.node_id);
      v1::KafkaHistoryRecord::Refusal& refusal = *known.add_refusals();
      refusal.set_broker_id(copy.directory.node_id);
      refusal.set_directory_id(copy.directory.directory_id.ToBytes());
      refusal.set_offset(copy.log.end.offset.value());
      refusal.set_epoch(copy.log.end.epoch.value());
    }
  }
  for (v1::KafkaImportReport::Directory& shown : *report.mutable_directories()) {
    shown.set_is_chosen(shown.path() == copies.front().directory.path.string() &&
                        (is_chosen || histories.size() == 1));
  }
  return known;
}

}  // namespace kvorum::kafka
