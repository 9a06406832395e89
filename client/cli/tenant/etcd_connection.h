#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/security/credentials.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::client::cli {

struct EtcdLogin {
  std::string user;  // empty for none
  std::string password;
};

// A connection to one member of a running etcd, 3.4 or later. Errors name the member.
class EtcdConnection {
 public:
  using Timeout = std::chrono::milliseconds;

  struct Identity {
    uint64_t cluster_id = 0;
    uint64_t member_id = 0;
    int64_t revision = 0;  // of this member, which can lag
  };
  struct Fences {
    bool has_ours = false;
    bool has_other = false;  // etcd has found real corruption
  };
  struct Members {
    std::vector<std::string> addresses;  // that they advertise to clients, as host:port
    bool is_kvorum = false;
  };

  EtcdConnection(std::string address, const std::shared_ptr<grpc::ChannelCredentials>& credentials);

  const std::string& address() const { return address_; }

  // Needs neither a login nor a quorum.
  absl::StatusOr<Identity> Identify(Timeout timeout) const;
  // Gets the token for later calls, unless `login` is empty or authentication is off.
  absl::Status LogIn(const EtcdLogin& login, Timeout timeout);
  // Uses the token of another member of the same etcd.
  void ShareLogin(const EtcdConnection& other) { token_ = other.token_; }

  absl::StatusOr<uint64_t> FindLeader(Timeout timeout) const;
  absl::StatusOr<Members> ListMembers(Timeout timeout) const;
  // Returns the revision of a linearizable read. This member has then applied all earlier writes.
  absl::StatusOr<int64_t> ReadRevision(Timeout timeout) const;
  // Returns the member's snapshot file. It gives up if `is_cancelled` returns true.
  absl::StatusOr<std::string> Download(Timeout timeout,
                                       const std::function<bool()>& is_cancelled) const;

  // The fence is the alarm CORRUPT, which stops all writes and the expiry of leases at one position
  // of etcd's log. Ours has a member id that no member has, so lifting it leaves other alarms
  // alone.
  absl::Status SetFence(bool is_raised, Timeout timeout) const;
  absl::StatusOr<Fences> ListFences(Timeout timeout) const;

  // Returns true as soon as a key changes after `revision`. Returns false if the member stops or
  // `call` is cancelled first.
  bool AwaitChange(int64_t revision, grpc::ClientContext& call) const;

 private:
  void Prepare(grpc::ClientContext& call, std::optional<Timeout> timeout) const;
  absl::Status Explain(const grpc::Status& status) const;
  template <typename Stub, typename Request, typename Response>
  absl::StatusOr<Response> Call(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                             Response*),
                                const Request& request, Timeout timeout) const;

  std::string address_;
  std::shared_ptr<grpc::Channel> channel_;
  std::string token_;
};

}  // namespace kvorum::client::cli
