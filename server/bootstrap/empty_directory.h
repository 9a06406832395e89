#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/base/mutex.h"
#include "server/bootstrap/cluster_search.h"
#include "server/bootstrap/formatted_directory.h"
#include "storage/datadir/waiting_identity.h"

namespace kvorum {

// A data directory that was never formatted. It gets its cluster from an operator, or from the
// bootstrap servers if the settings allow that. It never founds a cluster itself, because it may
// replace a disk that has voted.
class EmptyDirectory final : public FirstStateSource {
 public:
  // Locks the directory. REQUIRES: no port of `config` is 0.
  static absl::StatusOr<std::unique_ptr<EmptyDirectory>> Open(
      const ServerConfig& config, std::shared_ptr<rpc::Security> security);

  bool is_waiting() const override EXCLUDES_LOCK(mutex_);
  std::string Announcement() const override;
  absl::StatusOr<Duration> Step() override EXCLUDES_LOCK(mutex_);
  absl::Status Accept(const SuppliedState& state) override EXCLUDES_LOCK(mutex_);

  bool surveys_brokers() const override {
    return config_.kafka_listener.has_value() && !config_.observer;
  }
  v1::DescribeNodeResponse Describe() const override EXCLUDES_LOCK(mutex_);
  absl::Status Refusal() const override;
  absl::StatusOr<Verdict> Check(const SuppliedState& state) const override EXCLUDES_LOCK(mutex_);
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& request) override
      EXCLUDES_LOCK(mutex_);

 private:
  EmptyDirectory(ServerConfig config, std::shared_ptr<rpc::Security> security,
                 std::unique_ptr<WaitingIdentity> identity);

  absl::Status CheckClusterName(const std::string& cluster_id) const;
  void OnFormatted(const MetaProperties& properties) REQUIRES_LOCK(mutex_);
  void LogOnce(const std::string& line);

  const ServerConfig config_;
  const std::unique_ptr<WaitingIdentity> identity_;
  ClusterSearch search_;
  std::string logged_;

  mutable Mutex mutex_;  // held while the directory is formatted
  std::optional<FormattedDirectory> formatted_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
