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

// Configured endpoints, and channels kept at a time: hints may name others, which then replace the
// longest unused.
inline constexpr size_t kMaxEndpoints = 64;
// Largest message accepted: a page of a list, or a stream message.
inline constexpr int kMaxReceiveMessageBytes = 16 * 1024 * 1024;

// A gRPC channel to each endpoint, which is replaced when it keeps failing or answers no more.
// Connects directly, and by the proxy of the environment (`grpc_proxy`, `https_proxy`,
// `http_proxy`) where that fails; to this machine directly only. Owned by Endpoints. Thread-safe.
class Channels {
 public:
  // Without `tls` in plaintext; with it never.
  explicit Channels(std::optional<TlsOptions> tls = std::nullopt) : security_(std::move(tls)) {}

  // A channel that is connected; null when that did not come about until `deadline` or is refused.
  std::shared_ptr<grpc::Channel> Connect(const std::string& endpoint, TimePoint deadline);

  // Something came from there.
  void OnAnswer(const std::string& endpoint);
  // Nothing came on `channel` since `time`, though something should have. What forgot this
  // connection, a load balancer or NAT, may have forgotten others: they are made anew, too, unless
  // something came on them meanwhile. Calls that are open on the old ones go on.
  void OnSilence(const std::shared_ptr<grpc::Channel>& channel, TimePoint time);
  // The next call gets another connection: behind a load balancer, another node may take it.
  void Renew(const std::string& endpoint);

  // The leader of `epoch` is said to be there. If it is failing it is dialed anew, once for each
  // epoch: it may have come back while gRPC pauses between two attempts.
  void OnElected(const std::string& endpoint, int32_t epoch);

  // The last attempt to connect failed.
  bool IsFailing(const std::string& endpoint) const;
  // And it was connected before, and began to fail only a moment ago.
  bool HasJustFailed(const std::string& endpoint) const;
  // Why there is no connection, for people.
  std::string DescribeFailure(const std::string& endpoint) const {
    return security_.DescribeFailure(endpoint);
  }

 private:
  // What there is to one endpoint: `proxied` beside `direct` while it is not known which works,
  // then that one.
  struct Line {
    std::shared_ptr<grpc::Channel> direct;
    std::shared_ptr<grpc::Channel> proxied;
    std::shared_ptr<grpc::ChannelCredentials> credentials;  // that both were made with
    bool is_failing = false;
    TimePoint failing_since;  // with these channels
    TimePoint last_used;
    TimePoint last_answer;  // zero: never connected
    int32_t elected_epoch = -1;
  };

  // What there is already, if it is connected.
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
  // Between two looks at channels that connect.
  void Pause(std::chrono::microseconds time);

  TransportSecurity security_;

  mutable std::mutex mutex_;  // guards all below; never held while connecting
  std::condition_variable connected_;
  std::map<std::string, Line> lines_;
};

}  // namespace kvorum::client
