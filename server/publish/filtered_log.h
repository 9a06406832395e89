#pragma once

#include <span>
#include <vector>

#include "server/metadata/metadata_image.h"
#include "server/publish/committed_tail.h"
#include "server/publish/committed_update.h"
#include "server/publish/publisher_config.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// Filters batches that were read from the log, for a subscriber whose position is not an entry
// boundary in `ring`, the ring of its filter. Returns contiguous commits from that position on,
// which end no later than the first boundary in `ring`.
//
// The images around old batches are gone, so the topic of a record is looked up in `batches` and in
// `image`. The result ends before the first batch with a record whose scope they do not determine.
// It is empty if that is the first batch, and the subscriber then needs a snapshot.
//
// REQUIRES: `batches` starts at the subscriber's position, and its first batch is in `image`.
std::vector<TailEntryPtr> FilterLog(const SubscriptionFilter& filter, const CommittedTail& ring,
                                    std::span<const CommittedUpdate> batches,
                                    const MetadataImage& image, const PublisherConfig& config);

}  // namespace kvorum::publish
