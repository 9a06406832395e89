#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/time.h"
#include "server/controller/plan.h"
#include "server/controller/request_ages.h"
#include "server/metadata/requests/completed_requests.h"

namespace kvorum::controller {

// Stores replies in the metadata, so that a retry gets the reply to its first attempt (guarantee
// W3), and expires them later. Owned by ActiveController; loop thread only.
class RequestHistory {
 public:
  RequestHistory(const RequestRetention& retention, const Plan& plan)
      : retention_(retention),
        plan_(plan),
        ages_(std::chrono::milliseconds(retention.max_age_ms)) {}

  void Start(TimePoint now) { ages_.Start(now, plan_.log().log_end_offset()); }

  // Returns the record of the first attempt, or null if there is none. Returns REQUEST_ID_REUSED if
  // a different request used the id.
  absl::StatusOr<const v1::CompletedRequestRecord*> Find(const RequestIdentity& identity) const {
    return FindCompleted(plan_.latest()->requests(), identity.id, identity.body_hash);
  }

  // Appends the record that a retry will find to the request's `records`.
  absl::Status Remember(Now now, const RequestIdentity& identity, std::string reply,
                        std::vector<v1::MetadataRecord>& records);

  // Returns the record to append to an idle log. It expires old requests, if there are any.
  v1::MetadataRecord IdleRecord(Now now);

 private:
  std::optional<v1::MetadataRecord> Forget(Now now, size_t added) {
    return ExpireRequests(plan_.latest()->requests(), retention_, added,
                          ages_.AgedBelow(now.now, plan_.log().log_end_offset()));
  }

  const RequestRetention retention_;
  const Plan& plan_;
  RequestAges ages_;
};

}  // namespace kvorum::controller
