#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/common.pb.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/time.h"
#include "server/commands/requests/completed_requests.h"
#include "server/commands/requests/request_expiry.h"
#include "server/controller/request_ages.h"
#include "server/controller/request_context.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// Returns the identity of a request that arrived with `context`. The result borrows from `context`.
RequestIdentity IdentityOf(const Uuid& id, uint64_t body_hash, const RequestContext& context);

// Returns true if a client stops retrying at `status`, and concludes that it is the call's result.
bool IsDefinite(const absl::Status& status);
// Returns OUTCOME_UNKNOWN with the advice not to retry.
absl::Status FinalUnknownOutcome(std::string_view message);

// Stores replies in the metadata, so that a retry gets the reply to its first attempt (guarantee
// W3), and expires them later. Owned by ActiveController; loop thread only.
class RequestHistory {
 public:
  RequestHistory(const RequestRetention& retention, const Plan& plan)
      : retention_(retention),
        plan_(plan),
        ages_(std::chrono::milliseconds(retention.max_age_ms)) {}

  void Start(TimePoint now);

  // Returns the record of the first attempt, or null if there is none. Returns REQUEST_ID_REUSED if
  // a different request used the id. The record is valid until the next call.
  absl::StatusOr<const v1::CompletedRequestRecord*> Find(const RequestIdentity& identity);

  // Returns OUTCOME_UNKNOWN if a request that was not found is a retry whose first attempt may have
  // been forgotten.
  absl::Status CheckWithinWindow(Now now, const RequestIdentity& identity,
                                 const v1::WriteOptions& options) const;

  // Appends the record that a retry will find to the request's `records`.
  absl::Status Remember(Now now, const RequestIdentity& identity, absl::StatusOr<std::string> reply,
                        std::vector<v1::MetadataRecord>& records);

  // Returns the record to append to an idle log. It expires old requests, if there are any.
  v1::MetadataRecord IdleRecord(Now now);

 private:
  std::optional<v1::MetadataRecord> Forget(Now now, const v1::CompletedRequestRecord* added);

  const RequestRetention retention_;
  const Plan& plan_;
  RequestAges ages_;
  std::optional<v1::CompletedRequestRecord> found_;
  Offset expired_below_{0};  // the table is known to have no request below this offset
};

}  // namespace kvorum::controller
