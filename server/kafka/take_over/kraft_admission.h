#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>

#include "server/base/worker_pool.h"
#include "server/kafka/properties/admission_rules.h"
#include "server/kafka/take_over/switch_directory.h"
#include "server/metadata/metadata_image.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// Keeps the listener's rules in line with the file and the stored configs. A cluster that release
// 0.2 created has ignored some of them, so the operator must decide whether they
// apply. Main thread only.
class KraftAdmission {
 public:
  // Applies the rules that cannot change later. See LimitTlsOfProcess.
  static absl::Status LimitProcess(const kafka::ControllerFile& file);

  // Returns false if the rules that release 0.2 ignored only cause warnings.
  static bool IsEnforced(const kafka::ControllerFile& file, const v1::MoveState& cluster);

  // Opens the listener's stores, after merging `file` with the stored configs of its directory. If
  // those stores are unusable, the file's own apply. `image` is KRaft's metadata, and may be null.
  // `file` must outlive the result.
  static absl::StatusOr<std::unique_ptr<KraftAdmission>> Open(const kafka::ControllerFile& file,
                                                              const MetadataImage* image);

  // Returns why Open fell back to the file's stores, or OK.
  const absl::Status& fallback_reason() const { return fallback_reason_; }
  const std::shared_ptr<rpc::Security>& security() const { return security_; }
  const kafka::Properties& stored() const { return stored_; }

  // `cluster` is the state of this controller, or of a member of the cluster that it joins.
  void Configure(const v1::MoveState& cluster);
  // Fails if the configured rules are ignored although the operator has not asked for that.
  absl::Status CheckNoRuleIgnored() const;
  // Applies and saves the stored configs of a member, if they have changed.
  void Follow(const ConfigsImage& configs, const v1::MoveState& cluster,
              const kafka::SwitchDirectory& directory);
  // Fails if `after` names stores that this controller would not use. Any thread may call it.
  absl::Status CheckChange(const ConfigsImage& before, const ConfigsImage& after);
  // Keeps the stored configs for the next start.
  void Save(const kafka::SwitchDirectory& directory) const;
  // Looks up the listed host names that have not resolved yet. Call it regularly.
  void Poll();
  // Applies the rules that are settings.
  void Restrict(ServerConfig& config) const;

 private:
  explicit KraftAdmission(const kafka::ControllerFile& file) : file_(file) {}

  absl::Status OpenStores(const std::optional<tls::Stores>& stores);
  bool ExposesWebUi() const;
  std::vector<std::string> IgnoredRules() const;
  void Publish(Duration lookup_time);

  const kafka::ControllerFile& file_;
  std::shared_ptr<rpc::Security> security_;
  absl::Status fallback_reason_;
  kafka::Properties stored_;
  std::atomic<bool> is_enforced_ = true;
  kafka::AdmissionRules rules_;
  std::map<std::string, std::string> resolved_;  // numeric addresses by host name
  std::vector<std::string> warnings_;
  TimePoint next_lookup_ = kNever;
  WorkerPool trials_{"kv-admission", 1};  // last, because its tasks use the other members
};

}  // namespace kvorum
