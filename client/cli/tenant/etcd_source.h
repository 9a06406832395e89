#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "client/cli/tenant/etcd_connection.h"

namespace kvorum::client::cli {

// How to reach the etcd that moves in.
struct EtcdSourceOptions {
  std::vector<std::string> endpoints;  // host:port, or URLs
  std::string ca_file;                 // empty for plaintext
  std::string certificate_file;
  std::string key_file;
  std::string user;
  std::string password_file;
};

// The running etcd that a tenant replaces. One member takes the fence, the read and the snapshot.
class EtcdSource {
 public:
  // Returns INVALID_ARGUMENT if the options or their files are wrong. It makes no call.
  static absl::StatusOr<std::unique_ptr<EtcdSource>> Create(const EtcdSourceOptions& options,
                                                            std::chrono::milliseconds timeout);
  ~EtcdSource() { StopWatching(); }
  EtcdSource(const EtcdSource&) = delete;
  EtcdSource& operator=(const EtcdSource&) = delete;

  // Finds the members that answer, logs in, and chooses the leader if it is among them. It fails
  // unless all are one etcd with a quorum.
  absl::Status Connect();
  // These need a successful Connect.
  const EtcdConnection& member() const { return members_.front(); }
  const std::vector<std::string>& unreachable() const { return unreachable_; }

  // Returns false unless a client without a password and without a certificate can read.
  bool IsOpenToStrangers() const;
  // Returns true if a client without a certificate cannot even connect.
  bool RequiresCertificate() const;

  // Lifts our fence through any member that has a quorum.
  absl::Status LiftFence();

  // Watches all members for a write after `revision`, also after a restart.
  void StartWatching(int64_t revision);
  // Returns true if there was such a write.
  bool StopWatching();

  // Returns the addresses at which this etcd still answers, on new or on established connections.
  std::vector<std::string> FindSurvivors() const;
  // Returns true if any server answers at a given or advertised address.
  bool IsAnyAddressServed() const;

 private:
  struct Watcher {
    grpc::ClientContext call;
    std::jthread thread;
  };

  EtcdSource() = default;
  // Returns a new connection for each given or advertised address.
  std::vector<EtcdConnection> ConnectToAll() const;
  void PollForChange(const std::stop_token& stop, const std::string& address, int64_t revision);
  absl::Status ChooseLeader(const std::vector<uint64_t>& member_ids);

  std::chrono::milliseconds timeout_{};
  std::shared_ptr<grpc::ChannelCredentials> credentials_;
  std::shared_ptr<grpc::ChannelCredentials> stranger_credentials_;
  EtcdLogin login_;
  std::vector<std::string> addresses_;
  std::set<std::string> advertised_;
  uint64_t cluster_id_ = 0;
  std::vector<EtcdConnection> members_;
  std::vector<std::string> unreachable_;
  std::atomic<bool> has_changed_ = false;
  std::list<Watcher> watchers_;
};

}  // namespace kvorum::client::cli
