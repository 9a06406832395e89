#include "tests/sim/services/recorded_claims.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "absl/strings/escaping.h"

namespace kvorum::sim {
namespace {

constexpr std::array kStepNames = {"close", "open", "cancel", "prepare"};

std::string EncodeMessage(const google::protobuf::Message& message) {
  return absl::BytesToHexString(message.SerializeAsString());
}

// The protocol leaves the order of tokens open, so a transcript has them in ascending order.
v1::ClaimPartitionsRequest WithSortedTokens(v1::ClaimPartitionsRequest request) {
  v1::NodeProgress& progress = *request.mutable_progress();
  for (auto* tokens : {request.mutable_held_tokens(), progress.mutable_opening_tokens(),
                       progress.mutable_closing_tokens(), progress.mutable_stalled_tokens()}) {
    std::sort(tokens->begin(), tokens->end());
  }
  return request;
}

}  // namespace

RecordedClaims::RecordedClaims(const std::string& name, const client::LeaseState::Terms& terms,
                               int concurrency, bool prepares)
    : table_(concurrency, prepares), lease_(terms) {
  if (!name.empty()) {
    transcript_ = fmt::format("node {} {} {} {} {} {} {}\n", name, terms.lease.count(),
                              terms.prepare_timeout.count(), terms.stop_timeout.count(),
                              concurrency, prepares, fmt::join(terms.topics, " "));
  }
}

void RecordedClaims::SetClock(Time now) {
  if (std::exchange(now_, now) != now && is_recording()) {
    Record(fmt::format("clock {}", now.count()));
  }
}

std::optional<RecordedClaims::Renewal> RecordedClaims::Begin(Time now) {
  SetClock(now);
  std::optional<Renewal> renewal = lease_.Begin(table_, now);
  if (is_recording()) {
    Record("report",
           renewal.has_value() ? EncodeMessage(WithSortedTokens(renewal->request)) : "stuck");
  }
  return renewal;
}

void RecordedClaims::Apply(const Renewal& renewal, const v1::ClaimPartitionsResponse& response,
                           Time now) {
  SetClock(now);
  const bool has_news = lease_.Apply(renewal, response, table_, now);
  if (is_recording()) {
    v1::ClaimPartitionsResponse body = response;
    body.clear_header();
    Record(fmt::format("response {} {}", renewal.number, EncodeMessage(body)),
           has_news ? "true" : "false");
  }
}

void RecordedClaims::Leave(Time now) {
  SetClock(now);
  lease_.Leave(now);
  Record("leave");
}

std::optional<RecordedClaims::Table::Task> RecordedClaims::Start(const Table::Group& group,
                                                                 Time now) {
  SetClock(now);
  const bool has_expired = now >= table_.valid_until();
  std::optional<Table::Task> task = table_.Start(group, now);
  const char* event = group == Table::kServing ? "start serving" : "start preparing";
  if (task.has_value()) {
    const client::Shard& shard = task->shard;
    started_.emplace(shard.topic, shard.partition);
    Record(event,
           fmt::format("{} {} {} {} {} {}", kStepNames.at(task->step), shard.topic, shard.partition,
                       shard.partition_count, task->token, task->needs_preparing));
  } else if (has_expired) {  // otherwise the call has changed nothing
    Record(event);
  }
  return task;
}

bool RecordedClaims::AbandonIfEnded(const Table::Task& task, Time now) {
  SetClock(now);
  const bool has_ended = table_.AbandonIfEnded(task, now);
  Record(fmt::format("prepared {} {}", task.shard.topic, task.shard.partition),
         has_ended ? "true" : "false");
  return has_ended;
}

void RecordedClaims::Finish(const Table::Task& task, bool has_succeeded, Time now) {
  SetClock(now);
  table_.Finish(task, has_succeeded, now);
  Record(fmt::format("finish {} {} {}", task.shard.topic, task.shard.partition, has_succeeded));
}

void RecordedClaims::Record(std::string_view event, std::string_view result) {
  if (!is_recording()) {
    return;
  }
  transcript_ += fmt::format("{}|{}|{} {} {} {} {}", event, result, lease_.IsReady(table_, now_),
                             lease_.IsProven(table_, now_), lease_.HasLeft(now_),
                             table_.HasWork(Table::kServing), table_.HasWork(Table::kPreparing));
  for (const auto& [topic, partition] : started_) {
    if (const std::optional<client::Grant> grant = table_.Find(topic, partition, now_)) {
      transcript_ += fmt::format(" {}", grant->token);
    }
  }
  transcript_ += '\n';
}

}  // namespace kvorum::sim
