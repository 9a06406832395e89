#include "server/faults/stream_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>

namespace kvorum::faults {
namespace {

std::optional<size_t> ToldEntryCount(std::string_view subscriber_id) {
  constexpr std::string_view kMark = "entries=";
  const size_t at = subscriber_id.rfind(kMark);
  if (at == std::string_view::npos) {
    return std::nullopt;
  }
  const std::string_view digits = subscriber_id.substr(at + kMark.size());
  size_t count = 0;
  const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), count);
  return read.ec == std::errc() ? std::optional(count) : std::nullopt;
}

}  // namespace

int64_t StreamCheck::OnSubscribe(const v1::SubscribeRequest& request) {
  for (const Point point : {Point::kResubscribes, Point::kGoAway, Point::kSilence}) {
    card_.Meet(point);
  }
  if (request.has_resume_from()) {
    CheckResume(request);
  } else if (may_start_over_) {
    card_.Meet(Point::kNewGeneration);
    if (partial_.has_value() && partial_->point == Point::kWholeSnapshots) {
      card_.Pass(Point::kWholeSnapshots);
    }
  } else {
    card_.Fail(Point::kResumes,
               fmt::format("subscribed without resume_from, though it had applied {}", applied_));
  }
  tells_entries_ = tells_entries_ || ToldEntryCount(request.subscriber_id()).has_value();
  is_open_ = true;
  is_reset_ = false;
  pending_entries_.clear();
  return ++stream_count_;
}

void StreamCheck::CheckResume(const v1::SubscribeRequest& request) {
  const v1::Position& from = request.resume_from();
  if (!CheckEnd(from.offset(), Point::kResumes, "resumed from")) {
    return;
  }
  const End& end = ends_.at(from.offset());
  if (from.generation() != end.generation || from.epoch() != end.epoch ||
      request.resume_filter_id() != end.filter_id) {
    card_.Fail(Point::kResumes,
               fmt::format("resumed from {} with generation {}, epoch {} and resume_filter_id {}, "
                           "but was given {}, {} and {}",
                           from.offset(), from.generation(), from.epoch(),
                           request.resume_filter_id(), end.generation, end.epoch, end.filter_id));
  } else if (from.offset() < std::min(applied_, delivered_)) {
    card_.Fail(Point::kResumes,
               fmt::format("resumed from {}, though it had applied {}", from.offset(), applied_));
  }
  card_.Pass(Point::kResumes);
  if (partial_.has_value() && !ends_.contains(partial_->end)) {
    card_.Pass(partial_->point);
  }
  const std::optional<size_t> told = ToldEntryCount(request.subscriber_id());
  if (!told.has_value() || !end.entry_count.has_value()) {
    return;
  }
  if (told != end.entry_count) {
    card_.Fail(Point::kCopy, fmt::format("has {} entries at offset {}, where there are {}", *told,
                                         from.offset(), *end.entry_count));
  } else if (was_ever_reset_) {
    card_.Pass(Point::kCopy);
  }
}

bool StreamCheck::CheckEnd(int64_t offset, Point point, const char* did) {
  const auto next = ends_.lower_bound(offset);
  if (next != ends_.end() && next->first == offset) {
    return true;
  }
  if (partial_.has_value() && partial_->end == offset) {
    card_.Fail(partial_->point,
               fmt::format("{} {}, the end of a {} of which it had only the beginning", did, offset,
                           partial_->point == Point::kWholeCommits ? "commit" : "snapshot"));
  } else if (next == ends_.begin()) {
    return false;  // it predates the observed streams
  } else if (next == ends_.end()) {
    card_.Fail(point, fmt::format("{} {}, but was given only what is below {}", did, offset,
                                  ends_.rbegin()->first));
  } else {
    card_.Fail(point, fmt::format("{} {}, where no commit ends; the next exclusive end is {}", did,
                                  offset, next->first));
  }
  return false;
}

void StreamCheck::OnDelivered(const v1::MetadataUpdate& update) {
  switch (update.update_case()) {
    case v1::MetadataUpdate::kHello:
      hello_ = update.hello();
      if (hello_.snapshot_follows()) {
        BeginSnapshot();
        partial_ = PartialMessage{Point::kWholeSnapshots, hello_.start().offset()};
      } else if (ends_.empty()) {
        snapshot_end_ = hello_.start().offset();  // the broker resumes from its own state
        Reach(hello_.start());
      }
      return;
    case v1::MetadataUpdate::kReset:
      is_reset_ = true;
      return BeginSnapshot();
    case v1::MetadataUpdate::kSnapshotChunk:
      return NoteEntries(update.snapshot_chunk().records());
    case v1::MetadataUpdate::kSnapshotEnd:
      return EndSnapshot(update.snapshot_end().position());
    case v1::MetadataUpdate::kCommit:
      return OnCommit(update.commit());
    case v1::MetadataUpdate::kGoAway:
      return card_.Await(Point::kGoAway, "did not subscribe again after GoAway");
    case v1::MetadataUpdate::kBookmark:  // repeats the last end
    case v1::MetadataUpdate::UPDATE_NOT_SET:
      return;
  }
}

void StreamCheck::BeginSnapshot() {
  may_start_over_ = true;
  snapshot_end_.reset();
  pending_entries_.clear();
}

void StreamCheck::EndSnapshot(const v1::Position& position) {
  snapshot_end_ = position.offset();
  if (tells_entries_) {
    entries_.emplace();
    entries_end_ = 0;
  }
  ends_.erase(position.offset());  // it may be of another filter
  Reach(position);
  if (is_reset_ && position.offset() > applied_) {
    was_ever_reset_ = true;
    card_.Await(Point::kReset, fmt::format("did not report the snapshot at {} that followed Reset",
                                           position.offset()));
  }
}

void StreamCheck::OnCommit(const v1::Commit& commit) {
  NoteEntries(commit.records());
  if (commit.part() + 1 < commit.part_count()) {
    partial_ = PartialMessage{Point::kWholeCommits, commit.to().offset()};
    return;
  }
  if (!snapshot_end_.has_value()) {
    snapshot_end_ = commit.to().offset();  // it resumed without the incomplete snapshot
  }
  Reach(commit.to());
}

void StreamCheck::NoteEntries(
    const google::protobuf::RepeatedPtrField<v1::MetadataRecord>& records) {
  if (!tells_entries_) {
    return;
  }
  for (const v1::MetadataRecord& record : records) {
    if (record.has_entry()) {
      pending_entries_[{record.entry().namespace_(), record.entry().key()}] = true;
    } else if (record.has_remove_entry()) {
      pending_entries_[{record.remove_entry().namespace_(), record.remove_entry().key()}] = false;
    }
  }
}

void StreamCheck::Reach(const v1::Position& position) {
  End end{position.generation(), position.epoch(), hello_.filter_id(), std::nullopt};
  // Commits that are delivered for the second time are in `entries_` already.
  if (entries_.has_value() && position.offset() > entries_end_) {
    for (const auto& [name, exists] : pending_entries_) {
      if (exists) {
        entries_->insert(name);
      } else {
        entries_->erase(name);
      }
    }
    entries_end_ = position.offset();
    end.entry_count = entries_->size();
  }
  pending_entries_.clear();
  partial_.reset();
  delivered_ = position.offset();
  ends_.emplace(delivered_, end);
  if (ends_.size() > kMaxEnds) {
    ends_.erase(ends_.begin());
  }
  if (delivered_ > applied_ && !card_.awaits(Point::kAcknowledges)) {
    awaited_ = delivered_;
    card_.Await(Point::kAcknowledges, fmt::format("did not report {} as applied", awaited_));
  }
}

Duration SureSilence(const v1::Hello& hello) {
  constexpr int kMissedBookmarks = 3;
  return std::chrono::milliseconds(hello.bookmark_interval_ms()) * kMissedBookmarks;
}

void StreamCheck::OnSilenced() {
  card_.Await(Point::kSilence, "stayed with a stream that had no bookmarks", SureSilence(hello_));
}

void StreamCheck::OnBroken(v1::ErrorReason reason) {
  card_.Excuse(Point::kSilence);
  if (reason == v1::GENERATION_MISMATCH || reason == v1::POSITION_DISCARDED ||
      reason == v1::POSITION_OUT_OF_RANGE) {
    BeginSnapshot();
  }
  if (reason == v1::GENERATION_MISMATCH) {
    card_.Await(Point::kNewGeneration,
                "did not subscribe without resume_from after GENERATION_MISMATCH");
  }
}

void StreamCheck::OnClosed() {
  is_open_ = false;
  if (!card_.awaits(Point::kGoAway) && !card_.awaits(Point::kNewGeneration) &&
      !card_.awaits(Point::kSilence)) {
    card_.Await(Point::kResubscribes, "did not subscribe again after its stream had ended");
  }
}

void StreamCheck::OnApplied(int64_t offset) {
  if (offset > 0 && CheckEnd(offset, Point::kTrueOffsets, "reported") && offset > applied_) {
    applied_ = offset;
    card_.Pass(Point::kTrueOffsets);
  }
  if (offset >= awaited_) {
    card_.Meet(Point::kAcknowledges);
  }
  if (snapshot_end_.has_value() && offset >= *snapshot_end_) {
    may_start_over_ = false;
    card_.Meet(Point::kReset);
  }
}

}  // namespace kvorum::faults
