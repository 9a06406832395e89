#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/controller_client.h"
#include "client/metadata_watcher.h"

// An election is a lock whose value identifies the leader. Candidates use Lock (lock.h), and
// observers use this file.
namespace kvorum::client {

struct ElectedLeader {
  std::string value;
  int64_t lock_number = 0;  // 0 if there is no leader

  friend bool operator==(const ElectedLeader&, const ElectedLeader&) = default;
};

// Returns the current leader, using a linearizable read.
Result<ElectedLeader> FindElectedLeader(ControllerClient& client, const std::string& name_space,
                                        const std::string& key);

// Reports the current leader and then every change, in order. Owned by the application. It calls
// `on_change` on its own thread until it is destroyed, or until `status().refusal` is set.
class ElectionObserver : private MetadataListener {
 public:
  ElectionObserver(std::shared_ptr<Endpoints> endpoints, const std::string& name_space,
                   const std::string& key, std::function<void(const ElectedLeader&)> on_change,
                   std::function<void(const std::string&)> on_warning = WarnOnStderr);

  WatcherStatus status() const { return watcher_.status(); }

 private:
  void OnReset(const v1::Reset& /*reset*/) override {}
  void OnSnapshotBegin() override { leader_ = {}; }
  std::optional<ApplyError> OnSnapshotRecords(const Records& records) override;
  void OnSnapshotEnd(const v1::Position& /*position*/) override { TellIfChanged(); }
  std::optional<ApplyError> OnCommit(const CommittedRecords& commit) override;
  void OnBookmark(const v1::Bookmark& /*bookmark*/) override {}

  void TellIfChanged();

  const std::function<void(const ElectedLeader&)> on_change_;
  ElectedLeader leader_;
  std::optional<ElectedLeader> told_;
  MetadataWatcher watcher_;  // last, because its thread uses the other members
};

}  // namespace kvorum::client
