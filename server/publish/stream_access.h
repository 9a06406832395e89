#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/ids.h"
#include "server/commands/access/authorization.h"
#include "server/metadata/acls/caller.h"
#include "server/publish/acl_changes.h"
#include "server/publish/committed_update.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// The authorization state of one stream (metadata rule A7). Owned by Subscription; publish loop
// only.
class StreamAccess {
 public:
  // A resume position is refused if this many log reads do not show that it is safe.
  static constexpr int kMaxHistoryReads = 16;

  StreamAccess(CallerPtr caller, const v1::SubscribeRequest& request);

  // --- the current permissions ---
  bool was_checked() const { return checked_at_.has_value(); }
  // Returns true if the last check still holds at `end`, which is where `changes` ends.
  bool HoldsAt(const AclChanges& changes, Offset end);
  // Returns the filter to serve according to `image`, or the refusal.
  absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> Check(const AccessPolicy& policy,
                                                                  const MetadataImage& image);
  // Returns true if the subscriber's state was built with another filter than `filter_id`.
  bool HasOtherFilter(uint64_t filter_id) const {
    return resume_filter_id_.value_or(filter_id) != filter_id;
  }

  // --- the permissions since the resume position ---
  // Only brokers and super-users may resume from before a grant, because the commits in between
  // can contain values that the caller was never allowed to read.
  enum class History {
    kSafe,
    kUnsafe,     // the stream must start with a snapshot; returned once
    kNeedsRead,  // read the log at BeginHistoryRead(), then call OnHistoryRead
    kReading,    // that read is in progress
  };
  // REQUIRES: was_checked().
  History VerifyHistory(const AclChanges& changes);
  OffsetAndEpoch BeginHistoryRead();
  void OnHistoryRead(const AclChanges& changes,
                     const absl::StatusOr<std::vector<CommittedUpdate>>& batches);

 private:
  CallerPtr caller_;
  std::string request_;  // serialized, because a parsed filter is several times larger
  std::optional<uint64_t> resume_filter_id_;  // absent: any filter
  std::optional<Offset> checked_at_;
  std::optional<OffsetAndEpoch> unverified_from_;
  int history_reads_left_ = kMaxHistoryReads;  // 0 also after a grant was found
  bool is_reading_ = false;
};

}  // namespace kvorum::publish
