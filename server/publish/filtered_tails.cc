#include "server/publish/filtered_tails.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/errors.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::publish {
namespace {

std::shared_ptr<const MetadataImage> ApplyTo(const MetadataImage& before,
                                             const CommittedUpdate& update,
                                             const std::vector<v1::MetadataRecord>& records,
                                             int64_t append_time_ms) {
  MetadataDelta delta(before);
  Offset offset = update.from;
  for (const v1::MetadataRecord& record : records) {
    delta.Replay(record, offset);
    ++offset;
  }
  return delta.Apply({update.to, update.epoch, append_time_ms});
}

}  // namespace

void FilteredTails::OnCommit(const CommittedUpdate& update) {
  if (!rings_.empty()) {
    run_.push_back(update);
  }
}

void FilteredTails::OnImage(std::shared_ptr<const MetadataImage> image) {
  if (rings_.empty()) {
    return;
  }
  const Provenance& provenance = image->provenance();
  for (const CommittedUpdate& update : run_) {
    const std::vector<v1::MetadataRecord> records = DecodeCommitted(update);
    // The last commit ends at `image`. Each earlier one needs an intermediate image.
    std::shared_ptr<const MetadataImage> after =
        update.to == provenance.end_offset
            ? image
            : ApplyTo(*image_, update, records, provenance.append_time_ms);
    Feed(update, records, *image_, *after);
    image_ = std::move(after);
  }
  run_.clear();
  for (auto& [id, ring] : rings_) {
    ring.tail.Flush();
  }
  image_ = std::move(image);
}

void FilteredTails::Feed(const CommittedUpdate& update,
                         const std::vector<v1::MetadataRecord>& records,
                         const MetadataImage& before, const MetadataImage& after) {
  const TouchedTopics touched(records, before, after);
  for (auto& [id, ring] : rings_) {
    ring.tail.OnCommit({update, records, touched, before, after});
  }
}

void FilteredTails::ResetTo(std::shared_ptr<const MetadataImage> image) {
  run_.clear();
  if (rings_.empty()) {
    return;
  }
  for (auto& [id, ring] : rings_) {
    ring.tail.ResetTo(image->provenance().position());
  }
  image_ = std::move(image);
}

absl::Status FilteredTails::CheckRoom(const SubscriptionFilter& filter) const {
  if (rings_.size() < config_.max_filters || rings_.contains(filter.id())) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::CLASS_SHED,
      fmt::format(
          "this controller has reached its limit of {} different filters; use another controller",
          config_.max_filters));
}

const CommittedTail& FilteredTails::Acquire(const std::shared_ptr<const SubscriptionFilter>& filter,
                                            std::shared_ptr<const MetadataImage> image) {
  const FilteredTail::Limits limits{config_.generation, config_.filtered_tail_max_bytes,
                                    config_.max_message_bytes};
  Ring& ring = rings_.try_emplace(filter->id(), filter, image->provenance().position(), limits)
                   .first->second;
  image_ = std::move(image);
  ++ring.subscribers;
  ring.unused_since = kNever;
  return ring.tail.tail();
}

void FilteredTails::Release(TimePoint now, const SubscriptionFilter& filter) {
  Ring& ring = rings_.at(filter.id());
  if (--ring.subscribers == 0) {
    ring.unused_since = now;
  }
}

void FilteredTails::DropUnused(TimePoint now) {
  std::erase_if(rings_, [&](const auto& item) {
    const Ring& ring = item.second;
    return ring.subscribers == 0 && now >= ring.unused_since + config_.filter_linger;
  });
  if (rings_.empty()) {
    image_.reset();
    run_.clear();  // the next ring starts after these commits
  }
}

}  // namespace kvorum::publish
