#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/base/port_state.h"
#include "server/base/time.h"
#include "server/commands/kafka/history_guard.h"
#include "server/controller/commands.h"
#include "server/controller/request_context.h"
#include "server/kafka/wire/outgoing.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/committed_log.h"

namespace kvorum::kafka {

// Identifies a connection. A later connection has a greater id.
using ConnectionId = uint64_t;
using ImagePtr = std::shared_ptr<const MetadataImage>;

// What the transport knows about the other end of a connection.
struct Origin {
  std::string address = std::string();    // without the port
  std::string principal = std::string();  // of the client's certificate; empty if it sent none
  std::optional<BrokerId> broker = std::nullopt;  // set if that is a broker's certificate
  std::string principal_alias = std::string();    // see Caller::principal_alias
};

template <typename T>
using Done = std::function<void(absl::StatusOr<T>)>;

// The node, as Front uses it. Every callback runs at most once, on the Kafka loop, and never inside
// the call. `api` names the Kafka request in the metrics and has static storage.
class Backend {
 public:
  virtual ~Backend() = default;

  virtual void Execute(std::string_view api, controller::Command command, RequestContext context,
                       Done<controller::CommandReply> done) = 0;
  virtual void Report(std::string_view api, controller::BrokerReport report, RequestContext context,
                      Done<controller::BrokerReportReply> done) = 0;
  // The reads are not authorized, because Front has authorized the requests that need them.
  virtual void DescribeQuorum(std::string_view api, Done<v1::DescribeQuorumResponse> done) = 0;
  // Returns the committed image, as a linearizable read. Do not keep it, because the node must copy
  // whatever it changes while the image is held.
  virtual void ReadImage(std::string_view api, Done<ImagePtr> done) = 0;
  // See publish::CommittedLog.
  virtual void ReadCommitted(OffsetAndEpoch from, size_t max_bytes,
                             publish::CommittedLog::ReadDone done) = 0;
  // See ClientRequests::HandleBrokerAlive.
  virtual void NoteAlive(BrokerId broker) = 0;
  // See BrokerSupervisor::EndSession. It is called only if there is a FencingHost.
  virtual void EndSession(BrokerId /*broker*/, BrokerEpoch /*epoch*/) {}
  // Sets BrokerInfo.early_fencing.
  virtual void NoteEarlyFencing(BrokerId /*broker*/, const std::string& /*text*/) {}
  // Makes the reason for a refused Fetch visible in the health report.
  virtual void NoteRefused(BrokerId /*broker*/, const absl::Status& /*why*/) {}
  // See ClientRequests::HandleBrokerLog.
  virtual void NoteBrokerLog(Epoch /*epoch*/, const BrokerLog& /*log*/) {}
  using VoterChange = std::variant<v1::AddVoterRequest, v1::RemoveVoterRequest>;
  virtual void ChangeVoters(std::string_view /*api*/, VoterChange /*change*/,
                            RequestContext /*context*/,
                            std::function<void(absl::Status)> /*done*/) {}
};

// The Kafka loop's surroundings: sockets and a clock in production, their models in the simulator.
// Callbacks run as those of Backend do.
class Host {
 public:
  virtual ~Host() = default;

  virtual Now now() const = 0;
  // Sends a response, without its size. The connection's next request is read only after this.
  virtual void Send(ConnectionId connection, Outgoing response) = 0;
  // Logs `reason`, if any, and closes the connection. Front::OnClosed follows later.
  virtual void Close(ConnectionId connection, std::string_view reason) = 0;
  // Logs a problem of the peer that an operator must fix, once for each connection.
  virtual void Warn(ConnectionId connection, std::string_view problem) = 0;
  // Runs `work` on another thread.
  virtual void Encode(std::function<std::string()> work, std::function<void(std::string)> done) = 0;
  // Opens and closes a TCP connection without sending bytes. Always calls `done`.
  virtual void TryPort(const std::string& host, uint16_t port,
                       std::function<void(PortState)> done) = 0;
};

// The sockets and reports that only early fencing needs.
class FencingHost {
 public:
  virtual ~FencingHost() = default;

  // Returns true if the peer has closed the connection. Front::OnClosed can come much later,
  // because a connection is not read while its request waits.
  virtual bool HasHungUp(ConnectionId connection) const = 0;
  // Returns the time since the peer's machine last sent a packet, and sends a TCP keepalive if that
  // is a second or more. Returns nullopt if even a working machine could be silent.
  virtual std::optional<Duration> ProbeSilence(ConnectionId connection) = 0;
  // These report what became of a broker that is considered dead.
  virtual void OnFenced(BrokerId broker, std::string_view reason) = 0;
  virtual void OnNotFenced(BrokerId broker, std::string_view reason) = 0;
};

// What only a secured listener needs from its surroundings.
class LoginHost {
 public:
  virtual ~LoginHost() = default;

  // Delays the connection's next response briefly, and then closes it as Host::Close does.
  virtual void CloseAfterResponse(ConnectionId connection, std::string reason) = 0;
  // Runs `work` on a thread that only hashes passwords.
  virtual void Hash(std::function<bool()> work, std::function<void(bool)> done) = 0;
  // Returns 16 unpredictable bytes.
  virtual std::string RandomBytes() = 0;
};

}  // namespace kvorum::kafka
