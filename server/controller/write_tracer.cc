#include "server/controller/write_tracer.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "client/common/text/step_text.h"
#include "server/base/errors.h"

namespace kvorum::controller {
namespace {

// A log line names only the brokers that confirmed last.
constexpr int kLoggedBrokers = 5;

bool IsConfirmation(const v1::WriteStep& step) {
  return step.kind() == v1::WriteStep::KIND_CONFIRMED;
}

}  // namespace

WriteTracer::Done WriteTracer::Follow(const Write& write, Done done) {
  if (write.options.return_timeline()) {
    OnAppended(write.log_end);  // the earlier writes can commit without this one
  }
  if (current_ == nullptr) {
    current_ = std::make_shared<Trace>();
  }
  current_->waits_for_brokers |= write.options.wait() > v1::WAIT_COMMITTED;
  const TimePoint now = clock_();
  const TimePoint arrival = write.context.arrival;
  Followed followed{.trace = current_,
                    .name = write.name,
                    .id = write.id,
                    .traceparent = write.context.traceparent,
                    .arrival = arrival == TimePoint() ? now : std::min(arrival, now),
                    .log_end = write.log_end,
                    .returns_timeline = write.options.return_timeline()};
  return [this, followed = std::move(followed),
          done = std::move(done)](absl::StatusOr<CommandReply> reply) {
    Finish(followed, reply);
    done(std::move(reply));
  };
}

void WriteTracer::OnAppended(Offset log_end) {
  if (open_.size() >= prune_at_) {
    std::erase_if(open_, [](const OpenTrace& open) { return open.trace.expired(); });
    prune_at_ = 2 * open_.size();
  }
  if (current_ != nullptr) {
    current_->steps.push_back({.kind = v1::WriteStep::KIND_APPENDED, .time = clock_()});
    open_.push_back({.end = log_end, .trace = std::exchange(current_, nullptr)});
  }
}

void WriteTracer::OnReached(v1::WriteStep::Kind kind, int32_t node_id, Offset end) {
  if (open_.empty()) {
    return;
  }
  Offset& reached = reached_[{kind, node_id}];
  for (auto open = std::ranges::upper_bound(open_, reached, {}, &OpenTrace::end);
       open != open_.end() && open->end <= end; ++open) {
    const std::shared_ptr<Trace> trace = open->trace.lock();
    if (trace != nullptr && (kind != v1::WriteStep::KIND_CONFIRMED || trace->waits_for_brokers)) {
      trace->steps.push_back({.kind = kind, .node_id = node_id, .time = clock_()});
    }
  }
  reached = std::max(reached, end);
}

void WriteTracer::Stop() {
  current_.reset();
  open_.clear();
  reached_.clear();
}

void WriteTracer::Finish(const Followed& write, absl::StatusOr<CommandReply>& reply) {
  const bool is_slow = clock_() - write.arrival >= kSlowWrite;
  if (!is_slow && !write.returns_timeline) {
    return;
  }
  v1::ResponseHeader* header =
      reply.ok() ? std::visit([](auto& response) { return response.mutable_header(); }, *reply)
                 : nullptr;
  Timeline timeline = MakeTimeline(write, header);
  if (is_slow) {
    LogSlow(write, reply.status(), timeline);
  }
  if (write.returns_timeline && header != nullptr) {
    // The list of brokers is empty if the caller may not see them.
    if (header->propagation().brokers().empty()) {
      timeline.erase(std::remove_if(timeline.begin(), timeline.end(), IsConfirmation),
                     timeline.end());
    }
    *header->mutable_timeline() = std::move(timeline);
  }
}

WriteTracer::Timeline WriteTracer::MakeTimeline(const Followed& write,
                                                const v1::ResponseHeader* header) const {
  Timeline timeline;
  const auto add = [&](const Step& step) {
    v1::WriteStep& added = *timeline.Add();
    added.set_kind(step.kind);
    added.set_node_id(step.node_id);
    added.set_elapsed_us((step.time - write.arrival) / std::chrono::microseconds(1));
  };
  add({.kind = v1::WriteStep::KIND_RECEIVED, .time = write.arrival});
  // A retry or a write without records can share the trace of writes that have appended.
  if (header == nullptr || Offset(header->applied().offset()) > write.log_end) {
    std::ranges::for_each(write.trace->steps, add);
  }
  add({.kind = v1::WriteStep::KIND_ANSWERED, .time = clock_()});
  return timeline;
}

void WriteTracer::LogSlow(const Followed& write, const absl::Status& status,
                          const Timeline& timeline) {
  if (clock_() < next_line_) {
    ++unlogged_;
    return;
  }
  next_line_ = clock_() + kLogInterval;
  std::string line =
      fmt::format("slow write: {} result={} request_id={} traceparent={}:", write.name,
                  status.ok() ? "OK" : ErrorReasonName(GetErrorReason(status)),
                  write.id.has_value() ? write.id->ToString() : "-",
                  write.traceparent.empty() ? "-" : write.traceparent);
  auto skipped = std::ranges::count_if(timeline, IsConfirmation) - kLoggedBrokers;
  std::string_view separator = " ";
  for (const v1::WriteStep& step : timeline) {
    if (!IsConfirmation(step) || skipped-- <= 0) {
      line +=
          fmt::format("{}{} {}", std::exchange(separator, ", "), StepText(step), StepTime(step));
    }
  }
  if (unlogged_ > 0) {
    line += fmt::format(" ({} earlier slow writes were not logged)", std::exchange(unlogged_, 0));
  }
  tell_(line);
}

}  // namespace kvorum::controller
