#include "server/publish/stream_cursor.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "server/base/mutants.h"
#include "server/publish/filtered_image_cursor.h"
#include "server/publish/filtered_log.h"

namespace kvorum::publish {
namespace {

EncodedUpdate EncodeBookmark(const v1::Position& position, const LeaderView& leader) {
  v1::MetadataUpdate update;
  v1::Bookmark& bookmark = *update.mutable_bookmark();
  *bookmark.mutable_position() = position;
  bookmark.set_leader_id(leader.leader_id.has_value() ? leader.leader_id->value() : -1);
  bookmark.set_leader_epoch(leader.epoch.value());
  bookmark.set_high_watermark(leader.high_watermark.value());
  return EncodeUpdate(update);
}

bool IsSnapshotWithin(std::shared_ptr<const MetadataImage> image,
                      std::shared_ptr<const SubscriptionFilter> filter, size_t bytes) {
  FilteredImageCursor cursor(WithoutTenants(std::move(image)), std::move(filter));
  size_t total = 0;
  for (v1::MetadataRecord record; total <= bytes && cursor.Next(record);) {
    total += record.ByteSizeLong();
  }
  return total <= bytes;
}

}  // namespace

StreamCursor::StreamCursor(const PublisherConfig& config, CommittedState& state,
                           const ResumeState& has, std::shared_ptr<const SubscriptionFilter> filter,
                           BudgetOwner charged_to)
    : config_(config),
      state_(state),
      owner_name_(charged_to.name),
      has_reserve_(charged_to.has_reserve),
      is_empty_(has.is_empty),
      filter_changed_(has.filter_changed),
      min_offset_(has.min_offset),
      is_unconfirmed_(has.is_linearizable),
      commits_(has.position),
      filter_(std::move(filter)) {}

// --- locating the subscriber ---

void StreamCursor::OnStartConfirmed(Offset end) {
  is_unconfirmed_ = false;
  min_offset_ = std::max(min_offset_, end);
}

void StreamCursor::Locate() {
  if (is_unconfirmed_) {
    if (!std::exchange(asked_for_end_, true)) {
      need_ = Need::kCommittedEnd;
    }
    return;
  }
  if (!state_.is_known() || state_.position().offset < min_offset_ ||
      (filter_ != nullptr && !AcquireRing())) {
    return;
  }
  const StartingPoint start =
      FindStartingPoint({is_empty_, position(), filter_changed_}, state_, ring_, config_.max_lag);
  switch (start.kind) {
    case StartingPoint::Kind::kAhead:
      if (state_.is_leader() && !asked_for_end_) {
        asked_for_end_ = true;
        need_ = Need::kCommittedEnd;
      }
      return;
    case StartingPoint::Kind::kInRing:
      AddHello(position(), false);
      phase_ = Phase::kTail;
      return;
    case StartingPoint::Kind::kInLog:
      BeginLogRead();
      return;
    case StartingPoint::Kind::kSnapshot:
      BeginSnapshot(start.reset);
      return;
  }
}

bool StreamCursor::AcquireRing() {
  if (state_.position() != state_.tail().end()) {
    return false;  // the image of the newest commits has not arrived yet
  }
  if (ring_ == nullptr) {
    const std::shared_ptr<const MetadataImage> image = state_.Image();
    if (image == nullptr) {
      return false;  // the next image has not arrived yet
    }
    const auto acquired = state_.filtered().Acquire(filter_, owner(), *image, !skips_empty_);
    if (!acquired.ok()) {
      failure_ = acquired.status();
      return false;
    }
    ring_ = &(*acquired)->tail();
    filter_ = (*acquired)->filter();  // equal, and shared by all subscribers of the ring
  }
  CatchUpRing();
  return true;
}

void StreamCursor::CatchUpRing() {
  if (ring_ != nullptr) {
    state_.filtered().CatchUp(*filter_);
  }
}

void StreamCursor::BeginSnapshot(const std::optional<v1::Reset>& reset) {
  std::shared_ptr<const MetadataImage> image = state_.Image();
  if (image == nullptr) {
    phase_ = Phase::kLocating;
    return;
  }
  image = WithoutTenants(std::move(image));
  CatchUpRing();
  if (!is_greeted_) {
    AddHello(state_.position(), true);
  }
  if (reset.has_value()) {
    v1::MetadataUpdate update;
    *update.mutable_reset() = *reset;
    preamble_.push_back(EncodeUpdate(update));
  }
  is_empty_ = false;
  filter_changed_ = false;  // the snapshot replaces the state built with the old filter
  snapshot_ =
      std::make_unique<SnapshotReader>(std::move(image), filter_, config_, state_.snapshots());
  phase_ = Phase::kSnapshot;
}

void StreamCursor::BeginLogRead() {
  phase_ = Phase::kReadingLog;
  need_ = Need::kLog;
  if (ring_ != nullptr) {
    CatchUpRing();
    image_before_read_ = state_.filtered().image();
  }
}

void StreamCursor::OnLogRead(const std::vector<CommittedUpdate>& updates) {
  const std::shared_ptr<const MetadataImage> image = std::exchange(image_before_read_, nullptr);
  if (ring_ == nullptr) {
    for (const CommittedUpdate& update : updates) {
      commits_.AddFromLog(MakeTailEntry(update, config_.generation, config_.max_message_bytes));
    }
  } else if (!updates.empty() && position().offset < image->provenance().end_offset) {
    std::vector<TailEntryPtr> entries = FilterLog(*filter_, *ring_, updates, *image, config_);
    if (entries.empty()) {
      OnDiscarded(fmt::format("the log does not show which topics matched the filter at offset {}",
                              position().offset));
      return;
    }
    for (TailEntryPtr& entry : entries) {
      commits_.AddFromLog(std::move(entry));
    }
  }
  if (!is_greeted_) {
    AddHello(position(), false);
  }
  phase_ = Phase::kTail;
}

void StreamCursor::OnDiscarded(std::string why) {
  image_before_read_.reset();
  BeginSnapshot(MakeReset(v1::Reset::REASON_COMPACTED, std::move(why)));
}

int64_t StreamCursor::lag() const {
  if (!skips_empty_ || ring_ == nullptr || phase_ != Phase::kTail ||
      ring_->Locate(position()) != CommittedTail::Place::kFound) {
    return state_.LagOf(position());
  }
  const std::optional<Offset> match = ring_->FirstMatchFrom(position().offset);
  return match.has_value() ? state_.position().offset - *match : 0;
}

bool StreamCursor::is_idle() const {
  return skips_empty_ && ring_ != nullptr && phase_ == Phase::kTail && preamble_.empty() &&
         !bookmark_.is_overdue() && commits_.is_between_commits() && position() == ring_->end();
}

bool StreamCursor::is_too_far_behind() const {
  return (phase_ == Phase::kTail || phase_ == Phase::kReadingLog) && config_.max_lag > 0 &&
         lag() > config_.max_lag;
}

void StreamCursor::AddHello(OffsetAndEpoch start, bool snapshot_follows) {
  is_greeted_ = true;
  v1::MetadataUpdate update;
  v1::Hello& hello = *update.mutable_hello();
  hello.set_cluster_id(config_.cluster_id);
  hello.set_node_id(config_.node_id.value());
  *hello.mutable_start() = ToPosition(start, config_.generation);
  hello.set_bookmark_interval_ms(static_cast<uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(config_.bookmark_interval).count()));
  hello.set_snapshot_follows(snapshot_follows);
  hello.set_filter_id(SubscriptionFilter::IdOf(filter_.get()));
  preamble_.push_back(EncodeUpdate(update));
}

// --- the next message ---

StreamCursor::Need StreamCursor::Fill(MessageBuilder& message) {
  if (phase_ == Phase::kLocating) {
    Locate();
  }
  for (const EncodedUpdate& update : std::exchange(preamble_, {})) {
    message.Add(update);
  }
  if (phase_ == Phase::kSnapshot) {
    AddSnapshot(message);
  }
  if (phase_ == Phase::kTail && skips_empty_ && bookmark_.is_overdue()) {
    CatchUpRing();
    AddCommits(message);
  }
  if (phase_ == Phase::kTail) {
    AddBookmark(message);
    AddCommits(message);
  }
  return std::exchange(need_, Need::kNothing);
}

bool StreamCursor::IsNextWithin(size_t bytes) const {
  if (phase_ == Phase::kLocating && is_empty_ && filter_ != nullptr) {
    std::shared_ptr<const MetadataImage> image = state_.Image();  // without one, Fill adds nothing
    return image == nullptr || IsSnapshotWithin(std::move(image), filter_, bytes);
  }
  const CommittedTail& ring = ring_ == nullptr ? state_.tail() : *ring_;
  return phase_ == Phase::kDone || (phase_ == Phase::kTail && commits_.is_between_commits() &&
                                    ring.IsWithin(position().offset, bytes));
}

size_t StreamCursor::BufferedBytes() const {
  if (phase_ == Phase::kSnapshot) {
    return snapshot_->BufferedBytes();
  }
  return phase_ == Phase::kReadingLog ? config_.log_read_bytes : commits_.buffered_bytes();
}

void StreamCursor::AddSnapshot(MessageBuilder& message) {
  if (snapshot_->AddTo(message)) {
    commits_.MoveTo(snapshot_->end());
    snapshot_.reset();
    phase_ = Phase::kTail;
  }
}

void StreamCursor::AddBookmark(MessageBuilder& message) {
  const bool has_commit = HasNextCommit();
  // A bookmark must not separate the parts of a commit.
  const bool inside_commit = has_commit && commits_.is_inside_commit();
  const bool is_wanted = bookmark_.is_overdue() || (bookmark_.is_due() && has_commit);
  if (!is_wanted || inside_commit || phase_ != Phase::kTail) {
    return;
  }
  KVORUM_MUTANT(FilteredUnbookmarked, if (filter_ != nullptr) return;);
  OffsetAndEpoch at = position();
  KVORUM_MUTANT(R32, at = state_.tail().end());
  message.Add(EncodeBookmark(ToPosition(at, config_.generation), state_.leader()));
  bookmark_.OnSent();
}

void StreamCursor::AddCommits(MessageBuilder& message) {
  while (!message.is_full() && HasNextCommit() && commits_.AddPart(message)) {
  }
}

bool StreamCursor::HasNextCommit() {
  if (phase_ != Phase::kTail) {
    return false;
  }
  const CommittedTail& ring = ring_ == nullptr ? state_.tail() : *ring_;
  switch (commits_.FindNext(ring, ring_ != nullptr)) {
    case CommitReader::Next::kCommit:
      return true;
    case CommitReader::Next::kNone:
      return false;
    case CommitReader::Next::kNotHere:
      break;
  }
  [[maybe_unused]] const auto skip_to_ring = [&] {
    commits_.AddFromLog(ring.EntryAt(ring.start().offset));
    return HasNextCommit();
  };
  KVORUM_MUTANT(R30, if (ring_ == nullptr) return skip_to_ring());
  KVORUM_MUTANT(FilteredRingSkipped, if (ring_ != nullptr) return skip_to_ring());
  BeginLogRead();
  return false;
}

// --- shared messages ---

std::optional<PlainPlace> StreamCursor::plain_place() const {
  if (phase_ != Phase::kTail || filter_ != nullptr || !preamble_.empty() ||
      !commits_.is_between_commits()) {
    return std::nullopt;
  }
  return PlainPlace{position(), bookmark_};
}

void StreamCursor::SkipTo(OffsetAndEpoch position) {
  commits_.MoveTo(position);
  bookmark_.OnSent();
}

// --- ending the stream ---

void StreamCursor::FinishWith(const EncodedUpdate& last) {
  if (skips_empty_ && ring_ != nullptr && phase_ == Phase::kTail && commits_.is_between_commits()) {
    // The subscriber resumes from a recent position, so the next controller reads little log.
    CatchUpRing();
    while (position() != ring_->end() &&
           ring_->Locate(position()) == CommittedTail::Place::kFound) {
      const TailEntryPtr entry = ring_->EntryAt(position().offset);
      if (entry->match.has_value()) {
        break;
      }
      preamble_.push_back(entry->parts().front());
      commits_.MoveTo({entry->to, entry->epoch});
    }
  }
  preamble_.push_back(last);
  phase_ = Phase::kDone;
}

void StreamCursor::Abandon(TimePoint now) {
  if (ring_ != nullptr) {
    state_.filtered().Release(now, *filter_, !skips_empty_);
    ring_ = nullptr;
  }
  preamble_.clear();
  snapshot_.reset();
  image_before_read_.reset();
  commits_ = CommitReader(position());
  phase_ = Phase::kDone;
}

}  // namespace kvorum::publish
