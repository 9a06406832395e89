#pragma once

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
#include "server/rpc/transport/transport_security.h"
#include "server/security/certificate_folder.h"

namespace kvorum::rpc {

enum class ListenerKind { kClients, kControllers };
constexpr std::string_view ListenerName(ListenerKind kind) {
  return kind == ListenerKind::kClients ? "client-listener" : "controller-listener";
}

// How the connections of this process are protected, both ways, and who is at their other ends.
// Shared by all that listen or connect; any thread. With certificates it has a thread, which looks
// at their files.
class Security {
 public:
  struct Options {
    SecuritySettings settings;
    Duration client_max_age{};  // of connections and long calls of clients, with certificates
    // What others are told to call the listeners.
    std::string client_host;
    std::string controller_host;
    std::optional<NodeId> node_id = std::nullopt;  // of this node, if it is known already
  };
  // An error names the file that is of no use.
  static absl::StatusOr<std::shared_ptr<Security>> Open(Options options);
  // Plaintext, and nobody is known.
  static std::shared_ptr<Security> None();

  ~Security();
  Security(const Security&) = delete;
  Security& operator=(const Security&) = delete;

  const SecuritySettings& settings() const { return options_.settings; }
  bool has_tls() const { return settings().has_tls(); }
  // Zero: without a limit.
  Duration client_max_age() const { return has_tls() ? options_.client_max_age : Duration::zero(); }

  // Reads the certificate files now instead of at the next periodic check. Does not block.
  void Reload() EXCLUDES_LOCK(mutex_);

  // REQUIRES: has_tls().
  std::shared_ptr<grpc::ServerCredentials> ServerTls(ListenerKind listener) const;
  // To other controllers; their names are checked.
  std::shared_ptr<grpc::ChannelCredentials> ForPeers() const;

  // Who called the client-listener; nullptr: this node has no certificates.
  absl::StatusOr<CallerPtr> FindCaller(const grpc::CallbackServerContext& context);
  // Whether a caller of the controller-listener may: where TLS is required, only controllers are,
  // each as `sender` of its own requests.
  absl::Status CheckCaller(const grpc::CallbackServerContext& context,
                           std::optional<NodeId> sender);
  // Whether who answered a call to another controller is `id`; negative: any will do.
  absl::Status CheckAnswerer(const grpc::ClientContext& context, NodeId id);

  // A connection came in plaintext although there are certificates.
  void NotePlaintext(ListenerKind listener, std::string_view address) EXCLUDES_LOCK(mutex_);

  v1::NodeSecurity Describe(const CallerPtr& caller) const;

  struct CertificateMetrics {
    std::string_view listener;
    std::string_view of;  // "own", "ca" or "client"
    double seconds_left = 0;
    double lifetime_seconds = 0;
  };
  struct Numbers {
    bool is_open = false;  // whoever reaches it may come in plaintext
    bool are_files_valid = true;
    std::vector<CertificateMetrics> certificates;
    std::vector<std::pair<std::string_view, int64_t>> plaintext_connections;  // by listener
  };
  Numbers numbers() const;

 private:
  // One listener's side.
  struct Side {
    std::shared_ptr<CertificateFolder> folder;
    std::shared_ptr<TlsCredentials> credentials;
    std::atomic<int64_t> plaintext_connections = 0;
  };

  explicit Security(Options options);
  absl::Status OpenFolders();
  void Run() EXCLUDES_LOCK(mutex_);
  const Side& side(ListenerKind kind) const { return sides_[static_cast<size_t>(kind)]; }

  const Options options_;
  const std::shared_ptr<Callers> callers_;
  std::array<Side, 2> sides_;  // by ListenerKind; they may share their folder
  std::shared_ptr<grpc::ChannelCredentials> peer_credentials_;

  Mutex mutex_;
  CondVar wake_;
  bool is_stopping_ GUARDED_BY(mutex_) = false;
  bool is_reload_requested_ GUARDED_BY(mutex_) = false;
  TimePoint next_report_ GUARDED_BY(mutex_);  // of plaintext that is refused
  std::thread thread_;
};

}  // namespace kvorum::rpc
