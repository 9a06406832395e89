#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/config/security_settings.h"
#include "server/metadata/acls/caller.h"
#include "server/rpc/transport/callers.h"
#include "server/rpc/transport/tls_connections.h"
#include "server/rpc/transport/transport_security.h"
#include "server/security/certificate_folder.h"
#include "server/security/gate.h"
#include "server/security/port_certificates.h"

namespace kvorum::rpc {

enum class ListenerKind { kClients, kControllers };
constexpr std::string_view ListenerName(ListenerKind kind) {
  return kind == ListenerKind::kClients ? "client-listener" : "controller-listener";
}

// Provides the TLS credentials for incoming and outgoing connections and identifies peers. Shared
// by all servers and clients; thread-safe. With TLS, it runs a thread that watches the certificate
// files and closes connections whose certificate has become invalid.
class Security {
 public:
  struct Options {
    SecuritySettings settings;
    Duration client_max_age{};  // maximum age of client connections and long calls, with TLS
    // The advertised host names of the listeners.
    std::string client_host;
    std::string controller_host;
    std::optional<NodeId> node_id = std::nullopt;  // of this node, if it is known already
    std::string kafka_host = std::string();        // empty without a Kafka listener
    bool shares_port = false;                      // clients and controllers connect to one address
    std::string etcd_host = std::string();         // empty without an etcd listener that has TLS
    std::string etcd_tls_directory = std::string();           // empty: as for clients
    std::string etcd_certificates_directory = std::string();  // empty if there is none
  };
  // Loads the certificates. An error names the unusable file.
  static absl::StatusOr<std::shared_ptr<Security>> Open(Options options);
  // Returns an instance without TLS or authentication.
  static std::shared_ptr<Security> None();

  ~Security();
  Security(const Security&) = delete;
  Security& operator=(const Security&) = delete;

  const SecuritySettings& settings() const { return options_.settings; }
  bool has_tls() const { return settings().has_tls(); }
  // Returns zero if there is no limit.
  Duration client_max_age() const { return has_tls() ? options_.client_max_age : Duration::zero(); }

  // Returns why other controllers would not accept the principal in this node's certificate, or an
  // empty string if they would or TLS is off.
  std::string FindOwnNameFault() const;

  // Reads the certificate files now instead of at the next periodic check. Does not block.
  void Reload() EXCLUDES_LOCK(mutex_);

  // Replaces the key store and the trust store. gRPC follows within a second. REQUIRES: the
  // settings have stores.
  void SetStores(const tls::Stores& stores);
  // Returns why SetStores would keep the current stores, or an empty string.
  std::string TryStores(const tls::Stores& stores) const {
    return sides_.front().folder->TryFiles(tls::FilesOf(stores));
  }
  Gate& gate() const { return *gate_; }

  // REQUIRES: has_tls().
  std::shared_ptr<grpc::ServerCredentials> ServerTls(ListenerKind listener) const;
  // Returns the certificates of a listener, or null without TLS.
  std::shared_ptr<const CertificateFolder> folder(ListenerKind listener) const {
    return side(listener).folder;
  }
  // These return the checks of a handshake that OpenSSL has accepted. REQUIRES: has_tls().
  TlsCredentials::PeerCheck ClientCheckOf(ListenerKind listener) const;
  TlsCredentials::PeerCheck ServerCheck() const;
  // Logs a handshake that OpenSSL has refused. REQUIRES: has_tls().
  void NoteFailedHandshake(ListenerKind listener, std::string_view address,
                           std::string_view problem) const;
  // Creates a channel to another controller, with the certificate and the login of this one.
  std::shared_ptr<grpc::Channel> CreatePeerChannel(const std::string& target,
                                                   const grpc::ChannelArguments& arguments) const;

  // Returns the caller of a call on `listener`, or nullptr if this node identifies no callers.
  absl::StatusOr<CallerPtr> FindCaller(const grpc::ServerContextBase& context,
                                       ListenerKind listener = ListenerKind::kClients);
  // Returns the caller for which a voter has forwarded a call, if this controller would admit that
  // caller itself. `issuers` has the intermediate certificates of `origin`.
  absl::StatusOr<CallerPtr> FindForwardedCaller(const Evidence& sender, const Evidence& origin,
                                                std::string_view issuers);
  // Returns the intermediate certificates (PEM) with which a client's certificate was verified.
  std::string IssuersOf(std::string_view certificate) const;
  // Authorizes a call on the controller listener. The caller must be allowed to vote as `sender`.
  absl::Status CheckCaller(const grpc::ServerContextBase& context, std::optional<NodeId> sender);
  absl::Status CheckCaller(const Evidence& caller, std::optional<NodeId> sender);
  // Checks that controller `id` answered a call. A negative `id` accepts any controller. Returns
  // UNACCEPTABLE_CERTIFICATE if the connection's certificate has become invalid, in which case the
  // caller must reconnect.
  absl::Status CheckAnswerer(const grpc::ClientContext& context, NodeId id);
  absl::Status CheckAnswerer(std::string_view certificate, NodeId id);

  // Records the socket of a TLS connection, before a server gets it.
  void NoteTls(ListenerKind listener, int fd);
  // Records a plaintext connection to a listener that has certificates.
  void NotePlaintext(ListenerKind listener, std::string_view address) EXCLUDES_LOCK(mutex_);

  // Returns the certificates of the Kafka listener, or null without TLS or without that listener.
  std::shared_ptr<const CertificateFolder> kafka_folder() const { return extra_folder_; }
  // The same for the etcd listener, which excludes the Kafka listener.
  std::shared_ptr<const CertificateFolder> etcd_folder() const { return extra_folder_; }
  // Returns the certificates of the tenants' ports, or null if they have no directory.
  std::shared_ptr<PortCertificates> port_certificates() const { return port_certificates_; }
  // Sets the certificate that expires first among that listener's clients, for the metrics.
  void SetFirstClientExpiry(std::optional<Validity> first) EXCLUDES_LOCK(mutex_);
  // Sets the SCRAM users, whose passwords gRPC accepts on a SASL_SSL listener.
  void SetScramUsers(std::shared_ptr<const CredentialsImage> users);

  v1::NodeSecurity Describe(const CallerPtr& caller) const EXCLUDES_LOCK(mutex_);

  struct CertificateMetrics {
    std::string_view listener;
    std::string_view of;  // "own", "intermediate", "ca", "crl" or "client"
    double seconds_left = 0;
    double lifetime_seconds = 0;
  };
  struct Numbers {
    bool is_open = false;  // plaintext connections are accepted
    bool are_files_valid = true;
    int64_t refused_handshakes = 0;  // by checks that follow those of OpenSSL
    std::vector<CertificateMetrics> certificates;
    std::vector<std::pair<std::string_view, int64_t>> plaintext_connections;  // by listener
  };
  Numbers numbers() const;

 private:
  // The TLS state of one listener.
  struct Side {
    std::shared_ptr<CertificateFolder> folder;
    std::shared_ptr<TlsCredentials> credentials;
    std::shared_ptr<TlsConnections> connections;
    std::atomic<int64_t> plaintext_connections = 0;
  };

  explicit Security(Options options);
  absl::Status OpenFolders();
  absl::Status OpenExtraFolder();
  // These describe the Kafka listener or the etcd listener, whichever exists.
  bool serves_etcd() const { return !options_.etcd_host.empty(); }
  const std::string& extra_host() const {
    return serves_etcd() ? options_.etcd_host : options_.kafka_host;
  }
  const std::string& extra_directory() const {
    return serves_etcd() ? options_.etcd_tls_directory : settings().kafka.tls_directory;
  }
  void AddWarnings(v1::NodeSecurity& out) const EXCLUDES_LOCK(mutex_);
  std::vector<std::shared_ptr<CertificateFolder>> PortFolders() const;
  void CreateCredentials();
  void Run() EXCLUDES_LOCK(mutex_);
  const Side& side(ListenerKind kind) const { return sides_[static_cast<size_t>(kind)]; }

  const Options options_;
  const std::shared_ptr<Callers> callers_;
  const std::shared_ptr<Gate> gate_ = std::make_shared<Gate>();
  std::array<Side, 2> sides_;                        // by ListenerKind; they may share their folder
  std::shared_ptr<CertificateFolder> extra_folder_;  // Kafka's or etcd's; may be the clients'
  std::shared_ptr<PortCertificates> port_certificates_;
  std::shared_ptr<grpc::ChannelCredentials> peer_credentials_;
  std::shared_ptr<PeerChains> answerers_;  // of outgoing connections, if they use TLS

  mutable Mutex mutex_;
  CondVar wake_;
  bool is_stopping_ GUARDED_BY(mutex_) = false;
  bool is_reload_requested_ GUARDED_BY(mutex_) = false;
  TimePoint next_report_ GUARDED_BY(mutex_);  // for rejected plaintext connections
  std::optional<Validity> first_client_expiry_ GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace kvorum::rpc
