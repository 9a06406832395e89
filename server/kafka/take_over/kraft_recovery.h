#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/backup/backup.h"
#include "server/base/mutex.h"
#include "server/bootstrap/broker_survey.h"
#include "server/observability/denial_log.h"
#include "server/observability/metrics.h"

namespace kvorum {

// Receives `kvorumctl kafka recover` and `cluster init --from-backup` on a controller that runs in
// KRaft's directory. The calls only record the request, because the main thread must first stop a
// cluster that the controllers have founded automatically. Owned by KraftController. Thread-safe.
class KraftRecovery {
 public:
  // The first state lacks its file, whose contents are `backup`.
  struct Request {
    v1::FirstState first;
    std::string backup;
  };

  enum class Permission {
    kRefused,
    kUnknown,  // the founded cluster's log has records that are not applied yet
    kAllowed,
  };

  KraftRecovery(const ServerConfig& config, std::string listener_name,
                std::shared_ptr<rpc::Security> security);

  // Sets whether a recovery may replace the controller's state, and the status that it shows.
  void Update(Permission permission, const v1::MoveStatus& status) EXCLUDES_LOCK(mutex_);
  // Returns false if the controller is known to have metadata.
  bool is_allowed() const EXCLUDES_LOCK(mutex_);
  // Returns true from the first survey until the next Update that forbids a recovery.
  bool has_begun() const EXCLUDES_LOCK(mutex_);
  std::optional<Request> TakeRequest() EXCLUDES_LOCK(mutex_);

  // Returns OK if `request` is a recovery that is allowed or already done.
  absl::Status Check(const v1::InitializeRequest& request) const EXCLUDES_LOCK(mutex_);
  absl::Status Restore(const v1::InitializeRequest& request, const backup::Backup& backup)
      EXCLUDES_LOCK(mutex_);

  BrokerSurvey& survey() { return survey_; }
  const BrokerSurvey& survey() const { return survey_; }

 private:
  const ServerConfig& config_;
  const std::string listener_name_;
  Metrics metrics_;
  DenialLog refusals_{metrics_};
  BrokerSurvey survey_;

  mutable Mutex mutex_;
  Permission permission_ GUARDED_BY(mutex_) = Permission::kUnknown;
  bool has_begun_ GUARDED_BY(mutex_) = false;
  v1::MoveStatus status_ GUARDED_BY(mutex_);
  std::optional<Request> request_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
