#include "server/publish/stream_access.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/metadata/acls/authorizer.h"
#include "server/publish/subscription_permissions.h"

namespace kvorum::publish {

StreamAccess::StreamAccess(CallerPtr caller, const v1::SubscribeRequest& request)
    : caller_(std::move(caller)), request_(request.SerializeAsString()) {
  if (!request.resume_any_filter()) {
    resume_filter_id_ = request.resume_filter_id();
  }
  if (request.has_resume_from()) {
    unverified_from_ = {Offset(request.resume_from().offset()),
                        Epoch(request.resume_from().epoch())};
  }
}

bool StreamAccess::HoldsAt(const AclChanges& changes, Offset end) {
  if (!was_checked()) {
    return false;
  }
  KVORUM_MUTANT(JudgedOnce, return true);
  if (caller_ != nullptr && changes.MayHaveChanged(*caller_, *checked_at_)) {
    return false;
  }
  checked_at_ = end;
  return true;
}

absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> StreamAccess::Check(
    const AccessPolicy& policy, const MetadataImage& image) {
  v1::SubscribeRequest request;
  KVORUM_CHECK(request.ParseFromString(request_), "a stored subscribe request is malformed");
  checked_at_ = image.provenance().end_offset;
  if (policy.authorization != Authorization::kOn || caller_ == nullptr || caller_->is_super_user ||
      request.has_broker_id() || Authorizer(image.acls(), *caller_).AllowsToBeABroker()) {
    unverified_from_.reset();
  }
  return FilterFor(policy, AuthorizationContext(image), caller_, request);
}

StreamAccess::History StreamAccess::VerifyHistory(const AclChanges& changes) {
  if (is_reading_) {
    return History::kReading;
  }
  if (!unverified_from_.has_value()) {
    return History::kSafe;
  }
  const Offset from = unverified_from_->offset;
  const bool is_known = from >= changes.known_from();
  if (changes.MayHaveGranted(*caller_, from) || (!is_known && history_reads_left_ == 0)) {
    unverified_from_.reset();
    return History::kUnsafe;
  }
  if (is_known) {
    unverified_from_.reset();
    return History::kSafe;
  }
  return History::kNeedsRead;
}

OffsetAndEpoch StreamAccess::BeginHistoryRead() {
  --history_reads_left_;
  is_reading_ = true;
  return *unverified_from_;
}

void StreamAccess::OnHistoryRead(const AclChanges& changes,
                                 const absl::StatusOr<std::vector<CommittedUpdate>>& batches) {
  is_reading_ = false;
  if (!unverified_from_.has_value()) {
    return;  // the caller has become a broker
  }
  const auto may_grant = [&](const CommittedUpdate& batch) {
    return batch.from < changes.known_from() && changes.MayGrant(*caller_, batch);
  };
  if (!batches.ok() || batches->empty() || std::ranges::any_of(*batches, may_grant)) {
    history_reads_left_ = 0;
    return;
  }
  // The position stops at known_from(), because the known changes are checked from there on.
  for (const CommittedUpdate& batch : *batches) {
    if (batch.from < changes.known_from()) {
      unverified_from_ = {batch.to, batch.epoch};
    }
  }
}

}  // namespace kvorum::publish
