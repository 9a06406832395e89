#include "client/cli/tenant/etcd_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <condition_variable>
#include <future>
#include <mutex>
#include <utility>

#include "absl/strings/numbers.h"
#include "client/cli/input.h"
#include "client/common/text/address_text.h"
#include "client/common/tls/identity.h"

namespace kvorum::client::cli {
namespace {

// A member that does not answer must not use up the whole timeout.
constexpr std::chrono::milliseconds kEtcdAttemptTimeout{3'000};
// A stopped machine can drop packets, and this wait then extends the pause.
constexpr std::chrono::milliseconds kSurvivorTimeout{1'000};

absl::StatusOr<std::string> ParseEtcdEndpoint(std::string_view text, bool has_tls) {
  const std::string_view scheme = has_tls ? "https://" : "http://";
  const std::string_view address = text.starts_with(scheme) ? text.substr(scheme.size()) : text;
  if (address.starts_with("http://") || address.starts_with("https://")) {
    return absl::InvalidArgumentError(
        fmt::format("{} {} --from-ca", text, has_tls ? "has no TLS, so omit" : "needs"));
  }
  const AddressParts parts = SplitHostPort(address);
  int32_t port = 0;
  if (parts.host.empty() || parts.host.contains('/') ||
      !absl::SimpleAtoi(std::string(parts.port.value_or("")), &port) || port < 1 ||
      port > UINT16_MAX) {
    return absl::InvalidArgumentError(fmt::format("'{}' in --from is not HOST:PORT", text));
  }
  return std::string(address);
}

absl::StatusOr<grpc::SslCredentialsOptions> ReadEtcdTlsFiles(const EtcdSourceOptions& options) {
  if (!options.certificate_file.empty()) {
    const Reading<tls::Identity> identity =
        tls::ReadIdentity({options.certificate_file, options.key_file, options.ca_file});
    if (!identity.value) {
      return absl::InvalidArgumentError(identity.why);
    }
    return grpc::SslCredentialsOptions{identity.value->authorities_pem, identity.value->key_pem,
                                       identity.value->certificate_pem};
  }
  const Reading<std::string> text = ReadText(options.ca_file);
  if (!text.value) {
    return absl::InvalidArgumentError(text.why);
  }
  const auto authorities = tls::ParseCertificates(*text.value);
  if (!authorities.value) {
    return absl::InvalidArgumentError(options.ca_file + ": " + authorities.why);
  }
  return grpc::SslCredentialsOptions{tls::ChainAsPem(*authorities.value), "", ""};
}

using EtcdIdentities = std::vector<absl::StatusOr<EtcdConnection::Identity>>;

EtcdIdentities IdentifyInParallel(const std::vector<EtcdConnection>& connections,
                                  std::chrono::milliseconds timeout) {
  std::vector<std::future<EtcdIdentities::value_type>> calls;
  calls.reserve(connections.size());
  for (const EtcdConnection& connection : connections) {
    calls.push_back(
        std::async(std::launch::async, &EtcdConnection::Identify, &connection, timeout));
  }
  EtcdIdentities identities;
  for (auto& call : calls) {
    identities.push_back(call.get());
  }
  return identities;
}

}  // namespace

absl::StatusOr<std::unique_ptr<EtcdSource>> EtcdSource::Create(const EtcdSourceOptions& options,
                                                               std::chrono::milliseconds timeout) {
  std::unique_ptr<EtcdSource> source(new EtcdSource());
  source->timeout_ = timeout;
  const bool has_tls = !options.ca_file.empty();
  for (const std::string& endpoint : options.endpoints) {
    absl::StatusOr<std::string> address = ParseEtcdEndpoint(endpoint, has_tls);
    if (!address.ok()) {
      return address.status();
    }
    source->addresses_.push_back(*std::move(address));
  }
  source->credentials_ = source->stranger_credentials_ = grpc::InsecureChannelCredentials();
  if (has_tls) {
    const absl::StatusOr<grpc::SslCredentialsOptions> files = ReadEtcdTlsFiles(options);
    if (!files.ok()) {
      return files.status();
    }
    source->credentials_ = grpc::SslCredentials(*files);
    source->stranger_credentials_ = grpc::SslCredentials({files->pem_root_certs, "", ""});
  }
  if (!options.user.empty()) {
    const Reading<std::string> password = ReadFirstLine(options.password_file);
    if (!password.value) {
      return absl::InvalidArgumentError(password.why);
    }
    source->login_ = {options.user, *password.value};
  }
  return source;
}

absl::Status EtcdSource::Connect() {
  std::vector<EtcdConnection> all;
  all.reserve(addresses_.size());
  for (const std::string& address : addresses_) {
    all.emplace_back(address, credentials_);
  }
  const EtcdIdentities identities =
      IdentifyInParallel(all, std::min(timeout_, kEtcdAttemptTimeout));
  members_.clear();
  unreachable_.clear();
  std::vector<uint64_t> member_ids;
  for (size_t i = 0; i < all.size(); ++i) {
    if (!identities[i].ok()) {
      unreachable_.push_back(all[i].address());
      continue;
    }
    if (cluster_id_ != 0 && identities[i]->cluster_id != cluster_id_) {
      return absl::FailedPreconditionError(
          fmt::format("{} belongs to another cluster. Name only the members of one etcd in --from",
                      all[i].address()));
    }
    cluster_id_ = identities[i]->cluster_id;
    members_.push_back(all[i]);
    member_ids.push_back(identities[i]->member_id);
  }
  if (members_.empty()) {
    return absl::UnavailableError(
        fmt::format("no member of etcd answers. Check --from, --from-ca and --from-cert. {}",
                    std::string(identities.front().status().message())));
  }
  if (const absl::Status status = ChooseLeader(member_ids); !status.ok()) {
    return status;
  }
  const absl::StatusOr<EtcdConnection::Members> listed = member().ListMembers(timeout_);
  if (!listed.ok()) {
    return listed.status();
  }
  // It could even be the tenant itself, after an earlier move.
  if (listed->is_kvorum) {
    return absl::FailedPreconditionError(fmt::format(
        "{} is a tenant of Kvorum. Move a tenant with `kvorumctl tenant freeze` and `export`",
        member().address()));
  }
  advertised_.insert(listed->addresses.begin(), listed->addresses.end());
  return absl::OkStatus();
}

absl::Status EtcdSource::ChooseLeader(const std::vector<uint64_t>& member_ids) {
  absl::Status problem;
  for (EtcdConnection& asked : members_) {
    problem = asked.LogIn(login_, timeout_);
    const absl::StatusOr<uint64_t> leader = problem.ok() ? asked.FindLeader(timeout_) : problem;
    if (!leader.ok() || *leader == 0) {
      problem =
          leader.ok()
              ? absl::UnavailableError(fmt::format("etcd at {} has no leader", asked.address()))
              : leader.status();
      continue;
    }
    for (EtcdConnection& other : members_) {
      other.ShareLogin(asked);
    }
    const auto found = std::ranges::find(member_ids, *leader);
    std::swap(members_.front(),
              found == member_ids.end() ? asked : members_[found - member_ids.begin()]);
    return absl::OkStatus();
  }
  return problem;
}

bool EtcdSource::IsOpenToStrangers() const {
  return EtcdConnection(member().address(), stranger_credentials_).ReadRevision(timeout_).ok();
}

bool EtcdSource::RequiresCertificate() const {
  return !EtcdConnection(member().address(), stranger_credentials_).Identify(timeout_).ok();
}

absl::Status EtcdSource::LiftFence() {
  absl::Status status;
  for (const std::string& address : addresses_) {
    // A member that has restarted no longer knows our token.
    EtcdConnection connection(address, credentials_);
    const auto identity = connection.Identify(kEtcdAttemptTimeout);
    status = identity.status();
    if (status.ok() && identity->cluster_id != cluster_id_) {
      status = absl::FailedPreconditionError(address + " now belongs to another cluster");
    }
    status = status.ok() ? connection.LogIn(login_, kEtcdAttemptTimeout) : status;
    status = status.ok() ? connection.SetFence(false, kEtcdAttemptTimeout) : status;
    if (status.ok()) {
      return status;
    }
  }
  return status;
}

void EtcdSource::StartWatching(int64_t revision) {
  for (const EtcdConnection& member : members_) {
    Watcher& watcher = watchers_.emplace_back();
    watcher.thread = std::jthread([this, &member, &watcher, revision] {
      if (member.AwaitChange(revision, watcher.call)) {
        has_changed_ = true;
      }
    });
  }
  for (const EtcdConnection& connection : ConnectToAll()) {
    watchers_.emplace_back().thread =
        std::jthread([this, address = connection.address(), revision](const std::stop_token& stop) {
          PollForChange(stop, address, revision);
        });
  }
}

// A watch ends with its member's process, and a new process knows no token.
void EtcdSource::PollForChange(const std::stop_token& stop, const std::string& address,
                               int64_t revision) {
  constexpr std::chrono::milliseconds kInterval{100};
  std::mutex mutex;
  std::unique_lock lock(mutex);
  for (EtcdConnection connection(address, credentials_); !stop.stop_requested();) {
    const auto identity = connection.Identify(kSurvivorTimeout / 2);
    if (!identity.ok()) {
      connection = EtcdConnection(address, credentials_);  // the old one waits before it reconnects
    } else if (identity->cluster_id == cluster_id_ && identity->revision > revision) {
      has_changed_ = true;
    }
    std::condition_variable_any().wait_for(lock, stop, kInterval, [] { return false; });
  }
}

bool EtcdSource::StopWatching() {
  for (Watcher& watcher : watchers_) {
    watcher.call.TryCancel();
    watcher.thread.request_stop();
  }
  watchers_.clear();
  return has_changed_;
}

std::vector<EtcdConnection> EtcdSource::ConnectToAll() const {
  std::set<std::string> addresses = advertised_;
  addresses.insert(addresses_.begin(), addresses_.end());
  std::vector<EtcdConnection> all;
  all.reserve(addresses.size());
  for (const std::string& address : addresses) {
    all.emplace_back(address, credentials_);
  }
  return all;
}

bool EtcdSource::IsAnyAddressServed() const {
  return std::ranges::any_of(IdentifyInParallel(ConnectToAll(), kSurvivorTimeout),
                             [](const auto& identity) {
                               return !absl::IsUnavailable(identity.status()) &&
                                      !absl::IsDeadlineExceeded(identity.status());
                             });
}

std::vector<std::string> EtcdSource::FindSurvivors() const {
  std::vector<EtcdConnection> all = ConnectToAll();
  // A load balancer keeps these on etcd, even if it sends new connections to the tenant.
  all.insert(all.end(), members_.begin(), members_.end());
  const EtcdIdentities identities = IdentifyInParallel(all, kSurvivorTimeout);
  std::set<std::string> survivors;
  for (size_t i = 0; i < all.size(); ++i) {
    if (identities[i].ok() && identities[i]->cluster_id == cluster_id_) {
      survivors.insert(all[i].address());
    }
  }
  return {survivors.begin(), survivors.end()};
}

}  // namespace kvorum::client::cli
