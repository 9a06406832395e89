#pragma once

#include <grpcpp/channel.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/call_timer.h"
#include "client/channels.h"
#include "client/newest_position.h"
#include "client/status.h"
#include "client/time_point.h"
#include "client/transport_security.h"

namespace kvorum::client {

// How long one endpoint may take to connect while there are others to try. It doubles after a round
// in which none of them did, up to the maximum: TLS needs several round trips.
inline constexpr std::chrono::milliseconds kConnectSlice{300};
inline constexpr std::chrono::milliseconds kMaxConnectSlice{2400};

// Splits "host:port,host:port"; a missing port is 7400. INVALID_ARGUMENT when nothing is left, an
// item is malformed, or there are more than kMaxEndpoints.
Result<std::vector<std::string>> ParseEndpoints(std::string_view text);

// Prints a line with the prefix "kvorum: ". It is the default of the `on_warning` options.
void WarnOnStderr(const std::string& message);

class MemberFinder;
class ServedMethods;

// Whether a client also uses the voters that are missing from its configuration.
enum class MemberDiscovery : uint8_t { kOn, kOff };

// The controllers' client listeners: which to try next, and which node is where. Shared by
// ControllerClient and MetadataWatcher through a shared_ptr. Thread-safe.
class Endpoints {
 public:
  // `configured` in the form ParseEndpoints returns. With `tls` every connection is one of TLS,
  // also those to controllers that others name; without, none is.
  explicit Endpoints(std::vector<std::string> configured,
                     std::optional<TlsOptions> tls = std::nullopt,
                     MemberDiscovery discovery = MemberDiscovery::kOn);
  ~Endpoints();

  const std::vector<std::string>& configured() const { return configured_; }
  // Returns the configured endpoints and then the learned ones.
  std::vector<std::string> Candidates() const;
  // Returns true if one endpoint is configured and no other has been learned.
  bool HasOneAddress() const;

  // The leader as far as known, else the endpoint whose turn it is. Empty: none configured.
  std::string Preferred() const;
  // Round robin over what is configured, for callers that any node can serve.
  std::string Next();
  // Somebody says that `endpoint` leads.
  void FollowLeader(const std::string& endpoint);
  // `endpoint` answered as the leader: callers that pause go on.
  void ConfirmLeader(const std::string& endpoint);
  // `endpoint` did not serve: it's no longer taken for the leader, and the turn passes on.
  void Avoid(const std::string& endpoint);

  // Node `node_id` answered at `endpoint`; -1: one that does not say who it is.
  void OnAnswer(const std::string& endpoint, int32_t node_id);
  // Where to look for the node that others say is at `advertised`. What they say need not hold
  // here: names and ports differ between networks (containers, NAT). So first where it answered,
  // then where nobody has answered yet, of what is configured; then `advertised`. Empty: nowhere.
  std::string Locate(int32_t node_id, const std::string& advertised) const;

  // Returns true if `endpoint` is empty, or is only an advertised address and has failed to
  // connect.
  bool IsOutOfReach(const std::string& endpoint) const;

  // Waits until `time`, or until another caller finds the leader.
  void Pause(TimePoint time);

  // A channel that is connected; null when that did not come about until `deadline` or is
  // refused. Nothing has been sent when null is returned, so every call may go elsewhere.
  std::shared_ptr<grpc::Channel> Connect(const std::string& endpoint, TimePoint deadline);
  // The same for one of several: it gets no more than its slice of the time.
  std::shared_ptr<grpc::Channel> ConnectInTurn(const std::string& endpoint, TimePoint deadline);
  // The error of a call for which Connect returned null.
  CallError NotConnected(const std::string& endpoint) const;
  Channels& channels() { return channels_; }
  CallTimer& call_timer() { return call_timer_; }
  ServedMethods& served() { return *served_; }
  // The newest position of all calls and streams that use these endpoints.
  NewestPosition& seen() { return seen_; }

 private:
  const std::vector<std::string> configured_;
  Channels channels_;
  CallTimer call_timer_;
  const std::unique_ptr<ServedMethods> served_;
  NewestPosition seen_;

  mutable std::mutex mutex_;  // guards all below
  std::condition_variable leader_found_;
  std::string leader_;
  std::string confirmed_leader_;  // by its own answer, and has not failed since
  uint64_t confirmation_count_ = 0;
  size_t turn_ = 0;
  std::chrono::milliseconds connect_slice_ = kConnectSlice;
  size_t failures_in_turn_ = 0;           // since one connected, or since the slice was doubled
  bool was_cut_short_ = false;            // one of them might have connected later
  std::map<std::string, int32_t> nodes_;  // who answered there last, and was not lost since

  const std::unique_ptr<MemberFinder> members_;  // may be null; its thread uses all of the above
};

}  // namespace kvorum::client
