#include "server/publish/filtered_tails.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::publish {
namespace {

// The byte limit of filters grows with their count limit, if that is above the default.
constexpr size_t kMinFilterBytes = size_t{64} << 20;
constexpr size_t kBytesPerFilter = size_t{64} << 10;
// Every ring may hold this much without a charge, so that small commits never need a log read.
constexpr size_t kFreeRingBytes = size_t{16} << 10;
constexpr size_t kBytesPerEntryFilter = size_t{4} << 10;
// An idle ring gets an empty entry for each bookmark. A few let a subscriber reconnect without a
// log read.
constexpr size_t kKeptEmptyEntries = 8;

using ImagePtr = std::shared_ptr<const MetadataImage>;

// Returns `image` without the domains that most writes change. No filter needs their earlier state,
// and the node can update them in place only while it is their sole holder.
ImagePtr WithoutEntries(const MetadataImage& image) {
  static const MetadataImage& empty = *new MetadataImage();
  MetadataImage::Images images = image.images();
  std::get<SharedImage<EntriesImage>>(images) = std::get<SharedImage<EntriesImage>>(empty.images());
  std::get<SharedImage<RequestsImage>>(images) =
      std::get<SharedImage<RequestsImage>>(empty.images());
  return std::make_shared<const MetadataImage>(image.provenance(), std::move(images));
}

// Returns the image after `update`, as far as filters need it. Its provenance can be outdated.
ImagePtr ApplyTo(const ImagePtr& before, const CommittedUpdate& update,
                 const std::vector<v1::MetadataRecord>& records) {
  std::optional<MetadataDelta> delta;
  Offset offset = update.from;
  for (const v1::MetadataRecord& record : records) {
    if (!record.has_entry() && !record.has_remove_entry() && !IsPrivate(record)) {
      (delta.has_value() ? *delta : delta.emplace(*before)).Replay(record, offset);
    }
    ++offset;
  }
  return delta.has_value() ? delta->Apply({update.to, update.epoch, update.append_time_ms})
                           : before;
}

}  // namespace

FilteredTails::FilteredTails(const PublisherConfig& config)
    : config_(config),
      filters_({.resource = "filters",
                .description = "distinct filters",
                .max_count = config.max_filters,
                .max_bytes = std::max(kMinFilterBytes, config.max_filters * kBytesPerFilter),
                .setting = "stream-max-filters"},
               config.budgets),
      node_filters_({.resource = "node_filters",
                     .description = "filters of ephemeral nodes",
                     .max_count = MetadataLimits().max_ephemeral_nodes,
                     .max_bytes = kMinFilterBytes},
                    config.budgets),
      entry_filters_(
          {.resource = "entry_filters",
           .description = "distinct filters of entries",
           .max_count = config.max_subscriptions,
           .max_bytes = std::max(kMinFilterBytes, config.max_subscriptions * kBytesPerEntryFilter),
           .setting = "stream-max-subscriptions"},
          config.budgets),
      buffers_({.resource = "filtered_commits",
                .description = "filtered commits",
                .max_bytes = config.filtered_total_max_bytes},
               config.budgets) {}

void FilteredTails::OnCommit(const CommittedUpdate& update) {
  if (!rings_.empty()) {
    run_.push_back(update);
  }
}

void FilteredTails::OnImage(const MetadataImage& image) {
  if (rings_.empty()) {
    return;
  }
  const ImagePtr newest = WithoutEntries(image);
  for (const CommittedUpdate& update : run_) {
    const std::vector<v1::MetadataRecord> records = DecodeCommitted(update);
    // The last commit ends at `image`. Each earlier one needs an intermediate image.
    ImagePtr after =
        update.to == image.provenance().end_offset ? newest : ApplyTo(image_, update, records);
    Feed(update, records, *image_, *after);
    image_ = std::move(after);
  }
  run_.clear();
  image_ = newest;
  for (const auto& [id, subscribers] : eager_) {
    Ring& ring = rings_.at(id);
    ring.tail.Flush(image.provenance().position());
    Charge(ring);
    changed_.push_back(id);
  }
}

void FilteredTails::CatchUp(const SubscriptionFilter& filter) {
  Ring& ring = rings_.at(filter.id());
  if (const OffsetAndEpoch end = image_->provenance().position(); end != ring.tail.tail().end()) {
    ring.tail.Flush(end);
    ring.tail.TrimEmpty(kKeptEmptyEntries);
    Charge(ring);
  }
}

void FilteredTails::Feed(const CommittedUpdate& update,
                         const std::vector<v1::MetadataRecord>& records,
                         const MetadataImage& before, const MetadataImage& after) {
  const TouchedTopics touched(records, before, after);
  std::map<uint64_t, Candidates> matches = index_.Match(records, touched);
  [[maybe_unused]] const auto match_all = [&] {
    for (const auto& item : rings_) {
      matches[item.first].is_all = true;
    }
  };
  KVORUM_MUTANT(EntryRemovalUnfiltered, match_all());
  KVORUM_MUTANT(ConfigsUnscoped, match_all());
  for (const auto& [id, candidates] : matches) {
    Ring& ring = rings_.at(id);
    ring.tail.OnCommit({update, records, touched, before, after}, candidates);
    Charge(ring);
    if (changed_.empty() || changed_.back() != id) {
      changed_.push_back(id);
    }
  }
}

void FilteredTails::Charge(Ring& ring) {
  const size_t wanted = std::max(ring.tail.tail().bytes(), kFreeRingBytes) - kFreeRingBytes;
  const size_t held = ring.buffer.amount().bytes;
  if (!ring.buffer || wanted == held) {
    return;
  }
  // Not TryResize, because a shorter ring is normal and must not count as a refusal.
  if (wanted < held || buffers_.Check({ring.owner}, {.bytes = wanted - held}).ok()) {
    ring.buffer.Resize({.bytes = wanted});
  } else {
    ring.tail.TrimTo(held + kFreeRingBytes);
  }
}

void FilteredTails::ResetTo(const MetadataImage& image) {
  run_.clear();
  if (rings_.empty()) {
    return;
  }
  for (auto& [id, ring] : rings_) {
    ring.tail.ResetTo(image.provenance().position());
    changed_.push_back(id);
  }
  image_ = WithoutEntries(image);
}

absl::StatusOr<const FilteredTail*> FilteredTails::Acquire(
    const std::shared_ptr<const SubscriptionFilter>& filter, BudgetOwner owner,
    const MetadataImage& image, bool wants_empty_commits) {
  auto found = rings_.find(filter->id());
  if (found == rings_.end()) {
    const Amount amount{.count = 1, .bytes = filter->MemoryBytes()};
    Budget& budget = BudgetOf(*filter);
    if (!budget.Check(owner, amount).ok()) {
      DropUnusedSince(kNever);
    }
    KVORUM_ASSIGN_OR_RETURN(Budget::Lease slot, budget.Acquire(owner, amount));
    const FilteredTail::Limits limits{config_.generation, config_.filtered_tail_max_bytes,
                                      config_.max_message_bytes};
    found = rings_.try_emplace(filter->id(), filter, image.provenance().position(), limits).first;
    found->second.owner = owner.name;
    found->second.slot = std::move(slot);
    if (!owner.has_reserve) {
      found->second.buffer = *buffers_.Acquire(owner, {});
    }
    index_.Add(*filter);
  } else if (*found->second.tail.filter() != *filter) {
    // The id is not a cryptographic hash, and sharing the ring would bypass authorization.
    return MakeError(ErrorReason::CLASS_SHED,
                     "a different filter with the same id is in use; change the filter");
  }
  Ring& ring = found->second;
  if (image_ == nullptr || image_->provenance().position() != image.provenance().position()) {
    image_ = WithoutEntries(image);
  }
  ++ring.subscribers;
  ring.unused_since = kNever;
  if (wants_empty_commits) {
    ++eager_[filter->id()];
  }
  return &ring.tail;
}

Budget& FilteredTails::BudgetOf(const SubscriptionFilter& filter) {
  if (filter.is_of_node()) {
    return node_filters_;
  }
  return filter.is_of_entries() ? entry_filters_ : filters_;
}

void FilteredTails::Release(TimePoint now, const SubscriptionFilter& filter,
                            bool wants_empty_commits) {
  if (wants_empty_commits && --eager_.at(filter.id()) == 0) {
    eager_.erase(filter.id());
  }
  Ring& ring = rings_.at(filter.id());
  if (--ring.subscribers == 0) {
    ring.unused_since = now;
  }
}

void FilteredTails::DropUnused(TimePoint now) { DropUnusedSince(now - config_.filter_linger); }

void FilteredTails::DropUnusedSince(TimePoint since) {
  for (auto it = rings_.begin(); it != rings_.end();) {
    const Ring& ring = it->second;
    if (ring.subscribers == 0 && ring.unused_since <= since) {
      index_.Remove(*ring.tail.filter());
      it = rings_.erase(it);
    } else {
      ++it;
    }
  }
  if (rings_.empty()) {
    image_.reset();
    run_.clear();  // the next ring starts after these commits
  }
}

}  // namespace kvorum::publish
