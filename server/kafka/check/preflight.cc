#include "server/kafka/check/preflight.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <map>

#include "client/common/tls/java_trust.h"
#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/kafka/check/trial_listener.h"
#include "server/kafka/properties/findings.h"
#include "server/kafka/properties/java_options.h"
#include "server/kafka/properties/property_values.h"
#include "server/kafka/take_over/kraft_admission.h"
#include "server/net/listening_sockets.h"
#include "server/rpc/cluster/port_owner.h"
#include "server/rpc/cluster/switch_peers.h"

namespace kvorum {
namespace {

struct PeerSurvey {
  std::string problem;  // empty if its port answers
  v1::MoveStatus status = {};
};

PeerSurvey SurveyPeer(const HostPort& address, rpc::Security& security) {
  const SocketAddresses found = ResolveWithin(address.host, address.port, std::chrono::seconds(2));
  if (std::ranges::all_of(found, [](const SocketAddress& one) {
        return rpc::FindPortOwner(one, /*uses_tls=*/true) == rpc::PortOwner::kNone;
      })) {
    return {found.empty() ? "does not resolve" : "accepts no connection"};
  }
  return {"", rpc::AskForMoveStatus({address.host, address.port}, found, security)
                  .value_or(v1::MoveStatus())};
}

class Preflight {
 public:
  Preflight(const kafka::ControllerFile& file, const KraftAdmission& admission,
            const PreflightOptions& options, kafka::ImportResult& imported)
      : file_(file), admission_(admission), options_(options), imported_(imported) {}

  v1::MoveState Run() {
    const auto own = kafka::SwitchDirectory::Inspect(file_.metadata_dir).StateIfDisabled();
    has_left_kraft_ = own.has_value();
    cluster_ = own.value_or(v1::MoveState());
    const kafka::AdmissionRules rules = kafka::AdmissionRulesOf(file_, admission_.stored());
    switch_problems_ = rules.stored_problems;
    if (!has_left_kraft_ && imported_.end.offset > Offset(0)) {
      CheckDisk();
      CheckRequestLimit();
      CheckAddressQuotas();
    }
    // A start waits for its peers only if their answers can change the outcome.
    const bool needs_peers = options_.is_check || rules.stores.has_value() ||
                             !switch_problems_.empty() || !rules.file_problems.empty();
    if (!has_left_kraft_ && needs_peers) {
      AskPeers();
    }
    const bool is_enforced = KraftAdmission::IsEnforced(file_, cluster_);
    if (!admission_.fallback_reason().ok() && is_enforced) {
      switch_problems_.push_back(
          MessageOf(admission_.fallback_reason()) +
          ". Correct or delete that config with `kafka-configs --bootstrap-controller`");
    }
    for (const std::string& problem : rules.file_problems) {
      Add(is_enforced && !has_left_kraft_, problem);
    }
    for (const std::string& problem : switch_problems_) {
      Add(!is_on_kvorum(), problem);
    }
    if (!has_left_kraft_ || options_.is_check) {
      CheckLogins(!has_left_kraft_ && !(is_on_kvorum() && rules.stores.has_value()));
    }
    if (options_.is_check) {
      CheckMetrics();
      NoteNameConstraints();
    }
    return cluster_;
  }

 private:
  bool is_on_kvorum() const { return has_left_kraft_ || cluster_.has_decided(); }

  // The first sentence of `text` is the problem, and the rest is its remedy.
  void Add(bool is_obstacle, const std::string& text) {
    const size_t end = text.find(". ");
    if (is_obstacle) {
      kafka::AddObstacle(
          imported_.report, text.substr(0, end) + ".",
          end == std::string::npos ? "Correct it under KRaft first." : text.substr(end + 2) + ".");
    } else {
      imported_.report.add_notes(text + ".");
    }
  }

  void CheckDisk() {
    // The import, another controller's import and two snapshots, beside RocksDB's own files.
    const uintmax_t needed = (uintmax_t{32} << 20) + 4 * imported_.backup_bytes;
    std::error_code error;
    const uintmax_t available = std::filesystem::space(file_.metadata_dir, error).available;
    if (!error && available < needed) {
      switch_problems_.push_back(
          fmt::format("{} has {} MiB free, and the switch needs {}. Enlarge the volume",
                      file_.metadata_dir, available >> 20, needed >> 20));
    }
  }

  // A waiting controller sends no gRPC to KRaft, but kvorumctl and the new members do.
  void CheckRequestLimit() {
    constexpr int64_t kPrefaceAsSize = 0x50524920;  // "PRI "
    const char* key = security_->settings().needs_login() ? "sasl.server.max.receive.size"
                                                          : "socket.request.max.bytes";
    if (!security_->has_tls() &&
        kafka::WholeProperty(file_.properties, key).value_or(0) >= kPrefaceAsSize) {
      switch_problems_.push_back(fmt::format(
          "{} lets KRaft take a gRPC call for a request of 1.3 GB, and run out of memory. Restart "
          "all KRaft controllers with a value of at most 1073741824 first",
          key));
    }
  }

  void CheckAddressQuotas() {
    for (const auto& [key, quota] : image().quotas().quotas) {
      const auto rate = quota->limits.find("connection_creation_rate");
      if (rate != quota->limits.end() && rate->second < 1) {
        switch_problems_.emplace_back(
            "A quota has connection_creation_rate=0, which Kvorum does not apply. Delete it, and "
            "exclude the address with max.connections.per.ip.overrides");
        return;
      }
    }
  }

  void AskPeers() {
    std::map<std::string, std::shared_future<PeerSurvey>> surveys;
    const auto ask = [&](const HostPort& address) {
      auto& survey = surveys[address.ToString()];
      if (!survey.valid()) {
        survey = std::async([address, this] { return SurveyPeer(address, *security_); });
      }
      return address.ToString();
    };
    std::ranges::for_each(file_.settings.config.quorum_bootstrap_servers, ask);
    std::map<int32_t, std::string> voters;
    for (const v1::KafkaVoter& voter : imported_.voters) {
      if (voter.node_id() != file_.node_id) {
        voters[voter.node_id()] = ask({voter.host(), static_cast<uint16_t>(voter.port())});
      }
    }
    for (const auto& [address, survey] : surveys) {
      const v1::MoveStatus& status = survey.get().status;
      if (status.cluster_id() == imported_.directory->cluster_id && status.state().has_decided()) {
        cluster_ = status.state();
      }
    }
    for (const auto& [id, address] : voters) {
      if (const std::string& problem = surveys[address].get().problem; !problem.empty()) {
        // The restart of a running controller could cost KRaft its majority.
        Add(options_.is_check && imported_.directory->is_in_use && !is_on_kvorum(),
            fmt::format("Voter {} at {} {}. Make sure that it runs, and that this command uses the "
                        "controller's network",
                        id, address, problem));
      }
    }
  }

  void CheckLogins(bool needs_own_login) {
    if (const absl::Status status = TryOwnLogin(file_, security_); !status.ok()) {
      const std::string problem = security_->Describe(nullptr).problem();
      Add(needs_own_login,
          fmt::format("This controller cannot call its own listener, so the controllers could not "
                      "call each other: {}. Give it a certificate or a login that the listener "
                      "accepts, as a super-user if there is an authorizer",
                      problem.empty() ? MessageOf(status) : problem));
    }
    for (const std::string& path : options_.broker_files) {
      const absl::Status status = TryBrokerLogin(path, file_, image(), security_);
      Add(!status.ok(),
          status.ok() ? fmt::format("The broker of {} can log in", path)
                      : fmt::format("The broker of {} cannot log in: {}. Correct its settings, or "
                                    "renew its certificate, and restart it before the switch",
                                    path, MessageOf(status)));
    }
  }

  void NoteNameConstraints() {
    if (!security_->has_tls() || security_->settings().own.stores->trusted.empty()) {
      return;
    }
    const std::shared_ptr<const tls::Identity> own = security_->kafka_folder()->identity();
    for (const tls::Certificate& authority : own->authorities) {
      if (tls::HasNameConstraints(authority)) {
        Add(false, fmt::format("The trusted CA {} has name constraints, which Kvorum enforces and "
                               "Java ignores. Try each broker's login with --broker-config",
                               authority.subject));
      }
    }
  }

  void CheckMetrics() {
    const std::optional<HostPort>& http = file_.settings.config.http_listener;
    if (http.has_value()) {
      // A running controller may hold the port for its exporter.
      const HostPort tried{http->host, imported_.directory->is_in_use ? uint16_t{0} : http->port};
      if (const auto bound = ListeningSockets::Open("kvorum.http-listener", tried.ToString());
          !bound.ok()) {
        Add(true, MessageOf(bound.status()) + ". Choose another address");
      }
    } else if (!kafka::FindMonitoringWarning().has_value()) {
      Add(false, "No metrics will be served. " + kafka::MetricsAdvice("HOST:PORT"));
    }
  }

  const MetadataImage& image() const {
    return imported_.image == nullptr ? *empty_ : *imported_.image;
  }

  const kafka::ControllerFile& file_;
  const KraftAdmission& admission_;
  const std::shared_ptr<rpc::Security> security_ = admission_.security();
  const PreflightOptions& options_;
  kafka::ImportResult& imported_;
  const std::shared_ptr<const MetadataImage> empty_ = MetadataImage::Empty();
  v1::MoveState cluster_;
  bool has_left_kraft_ = false;
  std::vector<std::string> switch_problems_;  // obstacles only while KRaft runs the cluster
};

}  // namespace

v1::MoveState RunPreflight(const kafka::ControllerFile& file, const KraftAdmission& admission,
                           const PreflightOptions& options, kafka::ImportResult& imported) {
  return imported.directory.has_value() ? Preflight(file, admission, options, imported).Run()
                                        : v1::MoveState();
}

absl::StatusOr<std::unique_ptr<KraftController>> OpenAfterPreflight(
    const kafka::ControllerFile& file, OwnDirectory own,
    std::unique_ptr<KraftAdmission> admission) {
  const v1::MoveState cluster = RunPreflight(file, *admission, {}, own.imported);
  if (!own.has_left_kraft()) {
    if (const absl::Status status = ObstaclesOf(own.imported.report); !status.ok()) {
      return InvalidRequest(fmt::format("{}: {}", file.path, MessageOf(status)));
    }
    for (const std::string& note : own.imported.report.notes()) {
      LogInfo("move", "{}", note);
    }
  }
  admission->Configure(cluster);
  return std::make_unique<KraftController>(file, std::move(own), std::move(admission));
}

}  // namespace kvorum
