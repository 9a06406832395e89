#include "server/kafka/front/translated_log.h"

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/kafka/view/log_view.h"

namespace kvorum::kafka {
namespace {

size_t WeightOf(const publish::CommittedUpdate& update) {
  constexpr size_t kBatchHeaderBytes = 61;
  return kBatchHeaderBytes + (update.payload == nullptr ? 0 : update.payload->size());
}

}  // namespace

size_t TranslatedLog::Run::memory_bytes() const {
  constexpr size_t kNodeBytes = 200;
  return kNodeBytes + bytes->size() + boundaries.size() * sizeof(Boundary);
}

void TranslatedLog::OnCommit(const publish::CommittedUpdate& update) {
  const bool follows = update.from == end_.offset;
  end_ = {update.to, update.epoch};
  recent_.push_back(update);
  recent_bytes_ += WeightOf(update);
  if (!follows || recent_bytes_ > kMaxInPlaceBytes) {
    TakeRecent();
  }
  Evict();
}

TranslatedLog::Updates TranslatedLog::TakeRecent() {
  recent_start_ = end_;
  recent_bytes_ = 0;
  return std::exchange(recent_, {});
}

TranslatedLog::Runs::iterator TranslatedLog::Find(Offset offset) {
  const auto next = by_start_.upper_bound(offset);
  return next == by_start_.begin() ||
                 std::prev(next)->second->boundaries.back().position.offset <= offset
             ? runs_.end()
             : std::prev(next)->second;
}

std::variant<TranslatedLog::Range, TranslatedLog::Miss> TranslatedLog::Read(OffsetAndEpoch from,
                                                                            Offset end,
                                                                            size_t max_bytes) {
  Range range{.end = from.offset};
  for (size_t size = 0; range.end < end;) {
    if (Find(range.end) == runs_.end()) {
      TranslateRecent(range.end);
    }
    const auto run = Find(range.end);
    if (run == runs_.end()) {
      break;
    }
    const auto first = std::ranges::partition_point(
        run->boundaries, [&](const Boundary& one) { return one.position.offset < range.end; });
    if (size == 0 && first->position != from) {
      return Miss::kNotInLog;
    }
    const auto fits = [&](const Boundary& one) {
      return one.position.offset <= end && size + one.byte - first->byte <= max_bytes;
    };
    const auto last =
        std::partition_point(first + (size == 0 ? 2 : 1), run->boundaries.end(), fits) - 1;
    if (last == first) {
      break;
    }
    range.bytes.push_back(
        {run->bytes, std::string_view(*run->bytes).substr(first->byte, last->byte - first->byte)});
    range.end = last->position.offset;
    size += range.bytes.back().view.size();
    run->last_use = host_.now().now;
    runs_.splice(runs_.end(), runs_, run);
  }
  if (range.bytes.empty()) {
    return Load(from);
  }
  return range;
}

void TranslatedLog::TranslateRecent(Offset from) {
  OffsetAndEpoch start = recent_start_;
  const auto first = std::ranges::find(recent_, from, &publish::CommittedUpdate::from);
  if (first == recent_.end()) {
    return;
  }
  if (first != recent_.begin()) {
    start = {from, std::prev(first)->epoch};
  }
  recent_.erase(recent_.begin(), first);
  Translate(start, TakeRecent(), [] {});
}

TranslatedLog::Miss TranslatedLog::Load(OffsetAndEpoch from) {
  if (failure_.has_value() && loads_.front() == from) {
    return *failure_;
  }
  if (std::ranges::find(loads_, from) == loads_.end()) {
    loads_.push_back(from);
    if (loads_.size() == 1) {
      LoadNext();
    }
  }
  return Miss::kPending;
}

void TranslatedLog::LoadNext() {
  backend_.ReadCommitted(loads_.front(), kLoadBytes, [this](absl::StatusOr<Updates> updates) {
    if (updates.ok()) {
      return Translate(loads_.front(), *std::move(updates), [this] { FinishLoad(); });
    }
    const bool is_trimmed = GetErrorFacts(updates.status()).contains(publish::kLogStartFact);
    failure_ = is_trimmed ? Miss::kBelowLogStart : Miss::kNotInLog;
    FinishLoad();
  });
}

void TranslatedLog::FinishLoad() {
  on_loaded_();
  failure_.reset();
  loads_.pop_front();
  std::erase_if(loads_, [this](OffsetAndEpoch from) { return Find(from.offset) != runs_.end(); });
  if (!loads_.empty()) {
    LoadNext();
  }
}

void TranslatedLog::Translate(OffsetAndEpoch from, Updates updates,
                              const std::function<void()>& done) {
  updates.erase(std::ranges::find_if(
                    updates, [this](const auto& one) { return Find(one.from) != runs_.end(); }),
                updates.end());
  size_t weight = 0;
  for (const publish::CommittedUpdate& update : updates) {
    weight += WeightOf(update);
  }
  const auto run = std::make_shared<Run>(Run{.boundaries = {{from, 0}}});
  auto work = [run, batches = std::move(updates)] {
    std::string bytes;
    for (const publish::CommittedUpdate& update : batches) {
      bytes += ToKafkaBatch(update);
      run->boundaries.push_back({{update.to, update.epoch}, bytes.size()});
    }
    return bytes;
  };
  const auto finish = [this, run, done](std::string bytes) {
    run->bytes = std::make_shared<const std::string>(std::move(bytes));
    Insert(std::move(*run));
    done();
  };
  weight <= kMaxInPlaceBytes ? finish(work()) : host_.Encode(std::move(work), finish);
}

void TranslatedLog::Insert(Run run) {
  // Recent commits may have been translated meanwhile, and runs must not overlap.
  const auto covered = std::find_if(
      run.boundaries.begin(), run.boundaries.end() - 1,
      [this](const Boundary& one) { return Find(one.position.offset) != runs_.end(); });
  run.boundaries.erase(covered + 1, run.boundaries.end());
  if (run.boundaries.size() > 1) {
    const Offset start = run.boundaries.front().position.offset;
    run.last_use = host_.now().now;
    bytes_ += run.memory_bytes();
    by_start_[start] = runs_.insert(runs_.end(), std::move(run));
    Evict();
  }
}

void TranslatedLog::Evict() {
  while (runs_.size() > 1 &&
         (bytes_ > kMaxBytes || runs_.front().last_use + kKeptAfterUse < host_.now().now)) {
    bytes_ -= runs_.front().memory_bytes();
    by_start_.erase(runs_.front().boundaries.front().position.offset);
    runs_.pop_front();
  }
}

}  // namespace kvorum::kafka
