#pragma once

#include <google/protobuf/message.h>

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "server/net/http/grpc_client.h"
#include "server/raft/voter_set.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// Returns true if a call has failed before any of its request left this process.
bool WasNotSent(const absl::Status& failure);

// Makes unary calls to other controllers with this controller's certificate and login, and checks
// that the expected controller has responded. Thread-safe.
class PeerCalls {
 public:
  // The other side serves a connection for Raft's calls on a thread that offers nothing else.
  enum class Services { kRaft, kOthers };

  PeerCalls(http::SharedLoop& loop, std::shared_ptr<Security> security, Services services,
            HostLookup::Resolver resolver = &ResolveHost);

  // Works like GrpcClient::Call. `done` receives an absl::StatusOr<Response>, and the addresses
  // that were tried if the call has failed.
  template <typename Response, typename Done>
  uint64_t Call(const raft::Voter& to, std::string_view path,
                const google::protobuf::Message& request, Duration timeout, Done done) {
    return client_.Call(to.address.host, to.address.port, path, request.SerializeAsString(),
                        timeout,
                        [this, to, done = std::move(done)](http::GrpcClient::Result result) {
                          absl::StatusOr<Response> response = Response();
                          if (absl::Status status = Read(to, result, *response); !status.ok()) {
                            response = std::move(status);
                          }
                          done(std::move(response), std::move(result.addresses));
                        });
  }
  void Cancel(uint64_t call) { client_.Cancel(call); }
  void Stop() { client_.Stop(); }

 private:
  absl::Status Read(const raft::Voter& from, const http::GrpcClient::Result& result,
                    google::protobuf::Message& response);

  const std::shared_ptr<Security> security_;
  http::GrpcClient client_;
};

}  // namespace kvorum::rpc
