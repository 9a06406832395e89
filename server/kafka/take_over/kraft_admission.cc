#include "server/kafka/take_over/kraft_admission.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netdb.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <future>

#include "server/admin/security_report.h"
#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/kafka/properties/listener_security.h"
#include "server/kafka/properties/property_table.h"
#include "server/net/host_lookup.h"
#include "server/runtime/await.h"
#include "server/runtime/clock.h"
#include "server/security/tls_limits.h"

namespace kvorum {
namespace {

constexpr Duration kStoreTrialLimit = std::chrono::milliseconds(500);

tls::Limits LimitsOf(const kafka::ControllerFile& file) {
  return file.settings.config.security.own.stores.value_or(tls::Stores()).limits;
}

// Returns true for the only limit with which release 0.2 started.
bool IsOnlyTls12(const tls::Limits& limits) {
  return !limits.allows_tls13 && limits.suites.empty();
}

// Returns the one address that Java's InetAddress.getByName chooses, or an empty string.
std::string JavaAddressOf(std::string host, Duration limit) {
  // Java reads leading zeros as decimal digits, and an empty host as the loopback address.
  if (host.find_first_not_of("0123456789.") == std::string::npos) {
    const re2::RE2 leading_zeros(R"(\b0+(\d))");
    re2::RE2::GlobalReplace(&host, leading_zeros, R"(\1)");
    host = host.empty() ? "127.0.0.1" : host;
  }
  SocketAddresses found;
  if (const std::optional<SocketAddress> numeric = ParseNumeric(host, 1)) {
    found = {*numeric};
  } else if (limit > Duration::zero()) {
    found = ResolveWithin(host, 1, limit);
  }
  const auto first = std::ranges::min_element(
      found, {}, [](const SocketAddress& one) { return one.storage.ss_family != AF_INET; });
  std::array<char, NI_MAXHOST> text{};
  if (first != found.end()) {
    ::getnameinfo(first->get(), first->size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  }
  const std::string address = text.data();
  const bool is_ipv4 = address.find('.') != std::string::npos;  // possibly as ::ffff:10.0.0.1
  return address.substr(is_ipv4 ? address.rfind(':') + 1 : 0);
}

}  // namespace

bool KraftAdmission::IsEnforced(const kafka::ControllerFile& file, const v1::MoveState& cluster) {
  return file.enforces_admission.value_or(!cluster.has_decided() ||
                                          cluster.decided().enforces_admission());
}

absl::Status KraftAdmission::LimitProcess(const kafka::ControllerFile& file) {
  const tls::Limits limits = LimitsOf(file);
  return IsOnlyTls12(limits) && !file.enforces_admission.value_or(true) ? absl::OkStatus()
                                                                        : LimitTlsOfProcess(limits);
}

absl::StatusOr<std::unique_ptr<KraftAdmission>> KraftAdmission::Open(
    const kafka::ControllerFile& file, const MetadataImage* image) {
  std::unique_ptr<KraftAdmission> admission(new KraftAdmission(file));
  const auto directory = kafka::SwitchDirectory::Inspect(file.metadata_dir);
  const v1::MoveState state = directory.StateIfDisabled().value_or(v1::MoveState());
  if (state.has_kraft_end()) {
    admission->stored_ = directory.ReadListenerConfigs().value_or(kafka::Properties());
  } else if (image != nullptr) {
    admission->stored_ = kafka::StoredAdmissionConfigs(file, image->configs());
  }
  if (const auto stores = kafka::AdmissionRulesOf(file, admission->stored_).stores;
      stores.has_value() && IsEnforced(file, state)) {
    admission->fallback_reason_ = admission->OpenStores(stores);
  }
  if (admission->security_ == nullptr) {
    if (const absl::Status status = admission->OpenStores(file.settings.config.security.own.stores);
        !status.ok()) {
      return admission->fallback_reason_.ok() ? status : admission->fallback_reason_;
    }
  }
  return admission;
}

absl::Status KraftAdmission::OpenStores(const std::optional<tls::Stores>& stores) {
  rpc::Security::Options options = SecurityOptionsOf(file_.settings.config);
  options.settings.own.stores = stores;
  KVORUM_RETURN_IF_ERROR(kafka::CheckOwnLogin(file_, options.settings));
  KVORUM_ASSIGN_OR_RETURN(security_, rpc::Security::Open(std::move(options)));
  return absl::OkStatus();
}

void KraftAdmission::Configure(const v1::MoveState& cluster) {
  is_enforced_ = IsEnforced(file_, cluster);
  rules_ = kafka::AdmissionRulesOf(file_, stored_);
  // After a faulty change, the file's stores must not return, because they may have a retired CA.
  if (const auto& own = file_.settings.config.security.own.stores;
      own.has_value() && (rules_.stores.has_value() || rules_.stored_problems.empty())) {
    security_->SetStores(is_enforced_ ? rules_.stores.value_or(*own) : *own);
  }
  resolved_.clear();
  Publish(std::chrono::seconds(5));
}

absl::Status KraftAdmission::CheckNoRuleIgnored() const {
  const std::vector<std::string> ignored = IgnoredRules();
  if (ignored.empty() || file_.enforces_admission.has_value()) {
    return absl::OkStatus();
  }
  return InvalidRequest(
      fmt::format("{0}: release 0.2 created this cluster, which has not enforced these rules: {1}. "
                  "Make sure that they admit every broker and controller, and then set {2}=true. "
                  "With {2}=false, they are ignored",
                  file_.path, fmt::join(ignored, "; "), kafka::kEnforceAdmissionKey));
}

void KraftAdmission::Follow(const ConfigsImage& configs, const v1::MoveState& cluster,
                            const kafka::SwitchDirectory& directory) {
  if (kafka::Properties stored = kafka::StoredAdmissionConfigs(file_, configs); stored != stored_) {
    stored_ = std::move(stored);
    Save(directory);
    Configure(cluster);
  }
}

absl::Status KraftAdmission::CheckChange(const ConfigsImage& before, const ConfigsImage& after) {
  const auto of_stores = [this](const ConfigsImage& configs) {
    kafka::Properties stored = kafka::StoredAdmissionConfigs(file_, configs);
    std::erase_if(stored,
                  [](const auto& config) { return !config.first.starts_with("listener."); });
    return stored;
  };
  if (!security_->has_tls() || !is_enforced_ || of_stores(before) == of_stores(after)) {
    return absl::OkStatus();
  }
  const auto answer = std::make_shared<std::promise<std::string>>();
  std::future<std::string> result = answer->get_future();
  trials_.Submit([this, answer, stored = of_stores(after)](const absl::Status& go) {
    const absl::StatusOr<tls::Stores> stores = go.ok() ? kafka::MergedStoresOf(file_, stored) : go;
    answer->set_value(stores.ok() ? security_->TryStores(*stores) : MessageOf(stores.status()));
  });
  // The node loop must not wait for a slow disk or provider. The change is then accepted, and a
  // fault causes a warning, as on a follower.
  const std::string fault =
      Await(std::move(result), std::chrono::steady_clock::now() + kStoreTrialLimit).value_or("");
  return fault.empty() ? absl::OkStatus() : MakeError(ErrorReason::INVALID_CONFIG, fault);
}

void KraftAdmission::Save(const kafka::SwitchDirectory& directory) const {
  if (const absl::Status status = directory.SaveListenerConfigs(stored_); !status.ok()) {
    LogWarning("config", "cannot save the listener's configs: {}", MessageOf(status));
  }
}

void KraftAdmission::Poll() {
  if (ReadSteadyTime() >= next_lookup_) {
    Publish(std::chrono::milliseconds(500));
  }
}

bool KraftAdmission::ExposesWebUi() const {
  const ServerConfig& config = file_.settings.config;
  return config.http_listener.has_value() && !config.http_page.has_value() && HasHttpPage(config) &&
         (!config.security.admits_anonymous() || rules_.addresses != AddressRules());
}

void KraftAdmission::Restrict(ServerConfig& config) const {
  if (is_enforced_ && ExposesWebUi()) {
    config.http_page = false;
  }
  if (is_enforced_ && rules_.max_connections.has_value()) {
    config.kafka_max_connections =
        std::clamp<int64_t>(*rules_.max_connections, 1, config.kafka_max_connections);
  }
}

std::vector<std::string> KraftAdmission::IgnoredRules() const {
  std::vector<std::string> ignored;
  for (const auto& [is_set, name] :
       {std::pair(rules_.addresses != AddressRules(), "max.connections.per.ip"),
        std::pair(rules_.stores.has_value(), "the key or trust store in the stored configs"),
        std::pair(rules_.max_connections.has_value(), "the listener's max.connections"),
        std::pair(IsOnlyTls12(LimitsOf(file_)), "ssl.enabled.protocols"),
        std::pair(ExposesWebUi(), "hiding the web UI from unauthenticated clients")}) {
    if (is_set && !is_enforced_) {
      ignored.emplace_back(name);
    }
  }
  return ignored;
}

void KraftAdmission::Publish(Duration lookup_time) {
  std::vector<std::string> warnings = rules_.file_problems;
  warnings.insert(warnings.end(), rules_.stored_problems.begin(), rules_.stored_problems.end());
  if (const std::vector<std::string> ignored = IgnoredRules(); !ignored.empty()) {
    warnings.push_back(
        fmt::format("these rules are not enforced: {}. Make sure that they admit every broker and "
                    "controller, and then set {}=true",
                    fmt::join(ignored, "; "), kafka::kEnforceAdmissionKey));
  }
  const AddressRules listed = is_enforced_ ? rules_.addresses : AddressRules();
  AddressRules numeric{.admits_others = listed.admits_others};
  const TimePoint deadline = ReadSteadyTime() + lookup_time;
  next_lookup_ = kNever;
  for (const auto& [host, admits] : listed.admits_host) {
    std::string& address = resolved_[host];
    address = address.empty() ? JavaAddressOf(host, deadline - ReadSteadyTime()) : address;
    if (!address.empty()) {
      numeric.admits_host[address] = admits;
    } else if (std::exchange(next_lookup_, ReadSteadyTime() + std::chrono::seconds(3)) == kNever) {
      warnings.push_back(
          fmt::format("{:?} in max.connections.per.ip.overrides does not resolve yet", host));
    }
  }
  for (const std::string& warning : warnings) {
    if (std::ranges::count(warnings_, warning) == 0) {
      LogWarning("config", "{}", warning);
    }
  }
  warnings_ = warnings;
  security_->gate().Configure(std::move(numeric), std::move(warnings));
}

}  // namespace kvorum
