#pragma once

#include <grpcpp/channel.h>

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/time_point.h"
#include "client/transport_security.h"

namespace kvorum::client {

// The limit on configured endpoints and on cached channels. If a leader hint names another
// endpoint, its channel replaces the least recently used one.
inline constexpr size_t kMaxEndpoints = 64;
// Largest message accepted: a page of a list, or a stream message.
inline constexpr int kMaxReceiveMessageBytes = 16 * 1024 * 1024;

// Keeps a gRPC channel to each endpoint, and replaces it if it keeps failing or stops responding.
// It connects directly, and falls back to the environment's proxy (`grpc_proxy`, `https_proxy`,
// `http_proxy`) except for loopback addresses. Owned by Endpoints. Thread-safe.
class Channels {
 public:
  // Uses plaintext if and only if `tls` is absent.
  explicit Channels(std::optional<TlsOptions> tls = std::nullopt) : security_(std::move(tls)) {}

  // Returns a connected channel, or null if the connection is refused or not ready by `deadline`.
  std::shared_ptr<grpc::Channel> Connect(const std::string& endpoint, TimePoint deadline);

  // Records that `endpoint` has responded.
  void OnAnswer(const std::string& endpoint);
  // Records that an expected response has not arrived on `channel` since `time`. A load balancer or
  // NAT that dropped this connection may have dropped others, so they are replaced too unless they
  // have received data since. Calls on the old connections continue.
  void OnSilence(const std::shared_ptr<grpc::Channel>& channel, TimePoint time);
  // Makes the next call use a new connection, which may reach another node behind a load balancer.
  void Renew(const std::string& endpoint);

  // Records that the leader of `epoch` is reported at `endpoint`. A failing channel is redialed
  // once per epoch, because the node may have restarted during gRPC's backoff.
  void OnElected(const std::string& endpoint, int32_t epoch);

  // Returns true if the last connection attempt failed.
  bool IsFailing(const std::string& endpoint) const;
  // Returns true if the endpoint was connected before and began to fail only recently.
  bool HasJustFailed(const std::string& endpoint) const;
  // Returns a human-readable reason why there is no connection.
  std::string DescribeFailure(const std::string& endpoint) const {
    return security_.DescribeFailure(endpoint);
  }

 private:
  // The channels to one endpoint. Both `direct` and `proxied` exist until one of them works.
  struct Line {
    std::shared_ptr<grpc::Channel> direct;
    std::shared_ptr<grpc::Channel> proxied;
    std::shared_ptr<grpc::ChannelCredentials> credentials;  // used to create both channels
    bool is_failing = false;
    TimePoint failing_since;  // with these channels
    TimePoint last_used;
    TimePoint last_answer;  // zero if it has never connected
    int32_t elected_epoch = -1;
  };

  // Returns the existing channel if it is connected.
  std::shared_ptr<grpc::Channel> FindConnected(const std::string& endpoint);
  std::shared_ptr<grpc::Channel> MakeChannel(
      const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
      bool by_proxy) const;
  std::shared_ptr<grpc::Channel> GetDirect(
      const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials);
  std::shared_ptr<grpc::Channel> GetProxied(
      const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials);
  Line& GetLine(const std::string& endpoint);  // REQUIRES: mutex_ held
  std::shared_ptr<grpc::Channel> OnConnected(const std::string& endpoint,
                                             const std::shared_ptr<grpc::Channel>& channel);
  void OnConnectFailed(const std::string& endpoint);
  // Waits between two polls of connecting channels.
  void Pause(std::chrono::microseconds time);

  TransportSecurity security_;

  mutable std::mutex mutex_;  // guards all below; never held while connecting
  std::condition_variable connected_;
  std::map<std::string, Line> lines_;
};

}  // namespace kvorum::client
