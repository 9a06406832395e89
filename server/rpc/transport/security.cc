#include "server/rpc/transport/security.h"

#include <fmt/format.h>
#include <grpcpp/client_context.h>
#include <pthread.h>

#include <chrono>
#include <utility>

#include "client/login_channel.h"
#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/net/host_lookup.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

constexpr std::chrono::seconds kLookInterval{5};
constexpr Duration kBetweenRefusals = std::chrono::minutes(1);

Security::CertificateMetrics NumbersOf(std::string_view listener, std::string_view of,
                                       const Validity& validity) {
  using Seconds = std::chrono::duration<double>;
  return {.listener = listener,
          .of = of,
          .seconds_left = Seconds(validity.not_after - std::chrono::system_clock::now()).count(),
          .lifetime_seconds = Seconds(validity.not_after - validity.not_before).count()};
}

void AddCertificates(std::string_view listener, const CertificateFolder::State& state,
                     std::vector<Security::CertificateMetrics>& metrics) {
  for (const auto& [of, validity] :
       {std::pair("own", state.own), std::pair("intermediate", state.intermediate),
        std::pair("ca", state.authority), std::pair("crl", state.revocation_list)}) {
    if (validity.has_value()) {
      metrics.push_back(NumbersOf(listener, of, *validity));
    }
  }
}

void LogReload(const std::string& problem) {
  if (problem.empty()) {
    LogInfo("tls", "reloaded the certificates");
  } else {
    LogError("tls", "reloading the certificates failed: {}", problem);
  }
}

}  // namespace

absl::StatusOr<std::shared_ptr<Security>> Security::Open(Options options) {
  std::shared_ptr<Security> security(new Security(std::move(options)));
  if (security->has_tls()) {
    KVORUM_RETURN_IF_ERROR(security->OpenFolders());
    KVORUM_RETURN_IF_ERROR(security->OpenExtraFolder());
    security->CreateCredentials();
    security->thread_ = std::thread([raw = security.get()] { raw->Run(); });
  }
  return security;
}

std::shared_ptr<Security> Security::None() {
  return std::shared_ptr<Security>(new Security(Options()));
}

Security::Security(Options options)
    : options_(std::move(options)),
      callers_(std::make_shared<Callers>(options_.settings)),
      peer_credentials_(PlaintextChannelCredentials()) {}

Security::~Security() {
  {
    MutexLock lock(mutex_);
    is_stopping_ = true;
    wake_.NotifyAll();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
}

absl::Status Security::OpenFolders() {
  const std::optional<tls::Stores>& stores = settings().own.stores;
  tls::IdentityFiles files =
      stores.has_value() ? tls::FilesOf(*stores) : tls::FilesIn(settings().tls_directory);
  if (!settings().tls_ca_file.empty()) {
    files.authorities = settings().tls_ca_file;
  }
  const bool share_one = settings().tls_controller_directory.empty();
  std::vector<std::string> client_hosts = {options_.client_host};
  if (share_one && options_.controller_host != options_.client_host) {
    client_hosts.push_back(options_.controller_host);
  }
  if (!extra_host().empty() && extra_directory().empty() && extra_host() != options_.client_host) {
    client_hosts.push_back(extra_host());
  }
  if (!settings().checks_host_names()) {
    client_hosts.clear();
  }
  Side& clients = sides_[static_cast<size_t>(ListenerKind::kClients)];
  Side& controllers = sides_[static_cast<size_t>(ListenerKind::kControllers)];
  const CertificateFolder::OwnerCheck check_owner =
      [callers = callers_, id = options_.node_id](const tls::Certificate& certificate) {
        return callers->FindOwnFault(certificate, id);
      };
  clients.folder = std::make_shared<CertificateFolder>(
      files, std::move(client_hosts), share_one ? check_owner : nullptr,
      settings().client_certificates == ClientCertificates::kIgnored
          ? CertificateFolder::Use::kServerOnly
          : CertificateFolder::Use::kServerAndClient);
  controllers.folder = share_one
                           ? clients.folder
                           : std::make_shared<CertificateFolder>(
                                 tls::FilesIn(settings().tls_controller_directory),
                                 std::vector<std::string>{options_.controller_host}, check_owner);
  for (Side* side : {&clients, &controllers}) {
    side->folder->Look(std::chrono::system_clock::now());
    if (const CertificateFolder::State state = side->folder->state(); !state.own.has_value()) {
      // Some issuers leave the CA file empty.
      const bool lacks_authorities = !stores.has_value() && settings().tls_ca_file.empty() &&
                                     state.problem.starts_with(files.authorities);
      return InvalidRequest(state.problem + (lacks_authorities ? ", or set tls-ca-file" : ""));
    }
  }
  return absl::OkStatus();
}

void Security::CreateCredentials() {
  Side& clients = sides_[static_cast<size_t>(ListenerKind::kClients)];
  Side& controllers = sides_[static_cast<size_t>(ListenerKind::kControllers)];
  clients.credentials = std::make_shared<TlsCredentials>(clients.folder->published(),
                                                         !clients.folder->identity()->follows_java);
  controllers.credentials = controllers.folder == clients.folder
                                ? clients.credentials
                                : std::make_shared<TlsCredentials>(controllers.folder->published());
  clients.connections =
      std::make_shared<TlsConnections>(ListenerName(ListenerKind::kClients), clients.folder);
  controllers.connections = options_.shares_port
                                ? clients.connections
                                : std::make_shared<TlsConnections>(
                                      ListenerName(ListenerKind::kControllers), controllers.folder);
  if (settings().connects_with_tls()) {
    answerers_ = std::make_shared<PeerChains>(controllers.folder, tls::Role::kServer);
    peer_credentials_ = controllers.credentials->ForChannels(ServerCheck());
  }
}

// gRPC can keep these checks after this object is gone, so they own what they use.
TlsCredentials::PeerCheck Security::ServerCheck() const {
  return [callers = callers_, answerers = answerers_,
          folder = folder(ListenerKind::kControllers)](const TlsCredentials::Peer& peer) {
    const std::string fault =
        answerers->Admit(peer.leaf_pem, peer.issuers_pem, std::chrono::system_clock::now());
    return fault.empty() ? callers->FindServerFault(*folder->identity(), peer.host, peer.leaf_pem)
                         : fault;
  };
}

TlsCredentials::PeerCheck Security::ClientCheckOf(ListenerKind listener) const {
  return [clients = settings().client_certificates, connections = side(listener).connections,
          gate = gate_](const TlsCredentials::Peer& peer) {
    std::string fault = peer.leaf_pem.empty() && clients != ClientCertificates::kRequired
                            ? ""
                            : connections->Admit(peer.leaf_pem, peer.issuers_pem);
    if (!fault.empty()) {
      gate->NoteRefusal(fault);
    }
    return fault;
  };
}

absl::Status Security::OpenExtraFolder() {
  if (extra_host().empty()) {
    return absl::OkStatus();
  }
  if (!options_.etcd_certificates_directory.empty()) {
    port_certificates_ = std::make_shared<PortCertificates>(options_.etcd_certificates_directory);
  }
  if (extra_directory().empty()) {
    extra_folder_ = side(ListenerKind::kClients).folder;
    return absl::OkStatus();
  }
  extra_folder_ = std::make_shared<CertificateFolder>(tls::FilesIn(extra_directory()),
                                                      std::vector<std::string>{extra_host()},
                                                      nullptr, CertificateFolder::Use::kServerOnly);
  extra_folder_->Look(std::chrono::system_clock::now());
  const CertificateFolder::State state = extra_folder_->state();
  return state.own.has_value() ? absl::OkStatus() : InvalidRequest(state.problem);
}

std::vector<std::shared_ptr<CertificateFolder>> Security::PortFolders() const {
  return port_certificates_ == nullptr ? std::vector<std::shared_ptr<CertificateFolder>>()
                                       : port_certificates_->InUse();
}

void Security::Run() {
  pthread_setname_np(pthread_self(), "kv-certificates");
  const Side& clients = side(ListenerKind::kClients);
  const Side& controllers = side(ListenerKind::kControllers);
  while (true) {
    bool is_requested = false;
    {
      MutexLock lock(mutex_);
      const auto next = std::chrono::steady_clock::now() + kLookInterval;
      while (!is_stopping_ && !is_reload_requested_ && wake_.WaitUntil(mutex_, next)) {
      }
      if (is_stopping_) {
        return;
      }
      is_requested = std::exchange(is_reload_requested_, false);
    }
    const tls::Time now = std::chrono::system_clock::now();
    clients.folder->Look(now);
    if (controllers.folder != clients.folder) {
      controllers.folder->Look(now);
    }
    if (extra_folder_ != nullptr && extra_folder_ != clients.folder) {
      extra_folder_->Look(now);
    }
    for (const auto& folder : PortFolders()) {
      folder->Look(now);
    }
    clients.connections->CloseInvalid(now);
    controllers.connections->CloseInvalid(now);
    if (is_requested) {
      LogReload(Describe(nullptr).problem());
    }
  }
}

void Security::SetStores(const tls::Stores& stores) {
  sides_.front().folder->SetFiles(tls::FilesOf(stores));
}

std::string Security::FindOwnNameFault() const {
  return has_tls()
             ? callers_->FindOwnFault(side(ListenerKind::kControllers).folder->identity()->leaf(),
                                      options_.node_id)
             : "";
}

void Security::Reload() {
  if (!has_tls()) {
    LogInfo("tls", "no certificates to reload, because TLS is off");
    return;
  }
  MutexLock lock(mutex_);
  is_reload_requested_ = true;
  wake_.NotifyAll();
}

std::shared_ptr<grpc::ServerCredentials> Security::ServerTls(ListenerKind listener) const {
  return side(listener).credentials->ForServer(ClientCheckOf(listener),
                                               settings().client_certificates);
}

void Security::NoteFailedHandshake(ListenerKind listener, std::string_view address,
                                   std::string_view problem) const {
  gate_->NoteRefusal(fmt::format("{}: {}", address, problem));
  side(listener).connections->Report(
      fmt::format("refused a connection from {}: {}", address, problem));
}

std::shared_ptr<grpc::Channel> Security::CreatePeerChannel(
    const std::string& target, const grpc::ChannelArguments& arguments) const {
  return client::CreateLoginChannel(target, peer_credentials_, arguments, settings().own.login);
}

absl::StatusOr<CallerPtr> Security::FindCaller(const grpc::ServerContextBase& context,
                                               ListenerKind listener) {
  if (!settings().identifies_callers()) {
    return CallerPtr();
  }
  const Evidence caller = EvidenceOf(context);
  if (has_tls()) {
    KVORUM_RETURN_IF_ERROR(side(listener).connections->CheckCall(caller));
  }
  return callers_->Find(caller);
}

absl::StatusOr<CallerPtr> Security::FindForwardedCaller(const Evidence& sender,
                                                        const Evidence& origin,
                                                        std::string_view issuers) {
  KVORUM_RETURN_IF_ERROR(CheckCaller(sender, std::nullopt));
  if (!ParseNumeric(origin.address, 0).has_value() || !gate_->Admits(origin.address)) {
    return InvalidRequest("this controller does not admit the caller's address");
  }
  if (!origin.certificate.empty()) {
    if (!has_tls()) {
      return InvalidRequest("this controller cannot verify certificates");
    }
    // Even during a migration to TLS, only an authenticated voter may name a principal.
    KVORUM_RETURN_IF_ERROR(callers_->CheckVoter(sender, std::nullopt));
    PeerChains& clients = side(ListenerKind::kClients).connections->peers();
    const tls::Time now = std::chrono::system_clock::now();
    // The first attempt uses a cached result.
    if (!clients.Admit(origin.certificate, "", now).empty() &&
        !clients.Admit(origin.certificate, issuers, now).empty()) {
      return InvalidRequest("this controller does not accept the caller's certificate");
    }
  }
  return settings().identifies_callers() ? callers_->Find(origin) : CallerPtr();
}

std::string Security::IssuersOf(std::string_view certificate) const {
  if (certificate.empty()) {
    return "";
  }
  PeerChains& clients = side(ListenerKind::kClients).connections->peers();
  const std::vector<tls::Certificate> chain =
      clients.Find(certificate, std::chrono::system_clock::now())->chain();
  return chain.empty() ? "" : tls::ChainAsPem({chain.begin() + 1, chain.end()});
}

absl::Status Security::CheckCaller(const grpc::ServerContextBase& context,
                                   std::optional<NodeId> sender) {
  return CheckCaller(EvidenceOf(context), sender);
}

absl::Status Security::CheckCaller(const Evidence& caller, std::optional<NodeId> sender) {
  if (has_tls()) {
    KVORUM_RETURN_IF_ERROR(side(ListenerKind::kControllers).connections->CheckCall(caller));
  }
  // During a migration to TLS, a voter may have no certificate yet.
  const bool is_migrating = has_tls() && settings().accepts_plaintext();
  return is_migrating || !settings().identifies_callers() ? absl::OkStatus()
                                                          : callers_->CheckVoter(caller, sender);
}

absl::Status Security::CheckAnswerer(const grpc::ClientContext& context, NodeId id) {
  return settings().connects_with_tls() ? CheckAnswerer(CertificateOf(*context.auth_context()), id)
                                        : absl::OkStatus();
}

absl::Status Security::CheckAnswerer(std::string_view certificate, NodeId id) {
  const tls::Time now = std::chrono::system_clock::now();
  if (const std::string fault = answerers_->Find(certificate, now)->FindFault(now);
      !fault.empty()) {
    return MakeError(ErrorReason::UNACCEPTABLE_CERTIFICATE, fault);
  }
  return callers_->CheckServer(certificate, id < NodeId(0) ? std::nullopt : std::optional(id));
}

void Security::NoteTls(ListenerKind listener, int fd) { side(listener).connections->Add(fd); }

void Security::NotePlaintext(ListenerKind listener, std::string_view address) {
  ++sides_[static_cast<size_t>(listener)].plaintext_connections;
  if (settings().accepts_plaintext()) {
    return;
  }
  const TimePoint now = ReadClock().now;
  MutexLock lock(mutex_);
  if (now >= next_report_) {
    next_report_ = now + kBetweenRefusals;
    LogWarning("tls", "{}: refused a plaintext connection from {}, because {} requires TLS",
               ListenerName(listener), address, settings().names.tls_mode);
  }
}

v1::NodeSecurity Security::Describe(const CallerPtr& caller) const {
  v1::NodeSecurity out;
  out.set_authorization(std::string(AuthorizationModeName(settings().authorization)));
  if (caller != nullptr) {
    out.set_principal(caller->principal);
    out.set_is_super_user(caller->is_super_user);
  }
  out.set_kafka_protocol(settings().kafka_protocol);
  AddWarnings(out);
  gate_->Describe(out);
  if (!has_tls()) {
    return out;
  }
  out.set_tls_mode(std::string(TlsModeName(settings().tls_mode)));
  const CertificateFolder::State clients = side(ListenerKind::kClients).folder->state();
  const CertificateFolder::State controllers = side(ListenerKind::kControllers).folder->state();
  out.set_certificate_expiry_ms(
      std::chrono::duration_cast<std::chrono::milliseconds>(
          Earlier(clients.own, clients.intermediate)->not_after.time_since_epoch())
          .count());
  out.set_problem(clients.problem.empty() ? controllers.problem : clients.problem);
  if (out.problem().empty() && extra_folder_ != nullptr) {
    out.set_problem(extra_folder_->state().problem);
  }
  for (const auto& folder : PortFolders()) {
    out.set_problem(out.problem().empty() ? folder->state().problem : out.problem());
  }
  return out;
}

void Security::AddWarnings(v1::NodeSecurity& out) const {
  out.mutable_warnings()->Add(settings().warnings.begin(), settings().warnings.end());
  if (const auto& stores = settings().own.stores; stores.has_value() && !stores->trusted.empty()) {
    if (const tls::Time end = sides_.front().folder->state().authority->not_after;
        end < std::chrono::system_clock::now()) {
      out.add_warnings(
          fmt::format("a certificate in the trust store expired at {}. It is still trusted, as in "
                      "Java, so replace or remove it",
                      tls::TimeText(end)));
    }
  }
  MutexLock lock(mutex_);
  if (!settings().kafka.rechecks_certificates && first_client_expiry_.has_value() &&
      first_client_expiry_->not_after < std::chrono::system_clock::now()) {
    out.add_warnings(fmt::format(
        "the certificate of a connected broker or Kafka client expired at {}. Renew it, because "
        "its next connection will be refused",
        tls::TimeText(first_client_expiry_->not_after)));
  }
}

void Security::SetScramUsers(std::shared_ptr<const CredentialsImage> users) {
  callers_->passwords().SetScramUsers(std::move(users));
}

void Security::SetFirstClientExpiry(std::optional<Validity> first) {
  MutexLock lock(mutex_);
  first_client_expiry_ = first;
}

Security::Numbers Security::numbers() const {
  Numbers numbers;
  numbers.is_open = settings().is_open();
  if (!has_tls()) {
    return numbers;
  }
  for (const ListenerKind kind : {ListenerKind::kClients, ListenerKind::kControllers}) {
    const std::string_view listener = kind == ListenerKind::kClients ? "client" : "controller";
    const CertificateFolder::State state = side(kind).folder->state();
    numbers.are_files_valid = numbers.are_files_valid && state.problem.empty();
    AddCertificates(listener, state, numbers.certificates);
    if (kind == ListenerKind::kClients || !options_.shares_port) {
      numbers.refused_handshakes += side(kind).connections->refused_handshakes();
    }
    numbers.plaintext_connections.emplace_back(listener, side(kind).plaintext_connections.load());
  }
  if (extra_folder_ != nullptr) {
    const CertificateFolder::State state = extra_folder_->state();
    numbers.are_files_valid = numbers.are_files_valid && state.problem.empty();
    const std::string_view listener = serves_etcd() ? "etcd" : "kafka";
    AddCertificates(listener, state, numbers.certificates);
    MutexLock lock(mutex_);
    if (first_client_expiry_.has_value()) {
      numbers.certificates.push_back(NumbersOf(listener, "client", *first_client_expiry_));
    }
  }
  std::optional<Validity> first_of_ports;
  for (const auto& folder : PortFolders()) {
    const CertificateFolder::State state = folder->state();
    numbers.are_files_valid = numbers.are_files_valid && state.problem.empty();
    first_of_ports = Earlier(first_of_ports, Earlier(state.own, state.intermediate));
  }
  if (first_of_ports.has_value()) {
    numbers.certificates.push_back(NumbersOf("tenant", "own", *first_of_ports));
  }
  // Every connected client was seen within this period, because its long calls had to restart.
  const tls::Time since = std::chrono::system_clock::now() -
                          std::chrono::duration_cast<tls::Time::duration>(2 * client_max_age());
  if (const std::optional<Validity> first =
          side(ListenerKind::kClients).connections->peers().FirstToExpire(since)) {
    numbers.certificates.push_back(NumbersOf("client", "client", *first));
  }
  return numbers;
}

}  // namespace kvorum::rpc
