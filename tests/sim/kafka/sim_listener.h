#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/base/random.h"
#include "server/kafka/front/front.h"
#include "server/node/ports.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

inline constexpr uint16_t kSimKafkaPort = 9093;

// The Kafka listener of one process: the real kafka::Front on a virtual loop of its own. It is the
// node's commit feed, and passes every event on to the publisher. Owned by SimProcess.
class SimListener final : public CommitFeed, private kafka::Backend, private kafka::Host {
 public:
  // Receives a response, or nullopt if the connection is closed.
  using Reply = std::function<void(std::optional<std::string>)>;

  SimListener(World& world, SimProcess& process, Random random);

  // CommitFeed, on the node loop.
  void OnCommit(publish::CommittedUpdate update) override;
  void OnImage(kafka::ImagePtr image) override;
  void OnLeader(publish::LeaderView leader) override;
  void OnFreshness(publish::Freshness freshness) override;
  // Call it at the end of each turn of the node loop.
  void Flush();

  kafka::ConnectionId Accept();
  void Receive(kafka::ConnectionId connection, std::string frame, Reply reply);
  void Disconnect(kafka::ConnectionId connection);

  void PauseUntil(TimePoint when);
  // Resets all connections, because the process ends.
  void Die();

 private:
  // Backend.
  void Execute(std::string_view api, controller::Command command, RequestContext context,
               kafka::Done<controller::CommandReply> done) override;
  void Report(std::string_view api, controller::BrokerReport report, RequestContext context,
              kafka::Done<controller::BrokerReportReply> done) override;
  void DescribeQuorum(std::string_view api, kafka::Done<v1::DescribeQuorumResponse> done) override;
  void ReadImage(std::string_view api, kafka::Done<kafka::ImagePtr> done) override;
  void ReadCommitted(OffsetAndEpoch from, size_t max_bytes,
                     publish::CommittedLog::ReadDone done) override;
  void NoteAlive(BrokerId broker) override;

  // Host.
  Now now() const override;
  void Send(kafka::ConnectionId connection, kafka::Outgoing response) override;
  void Close(kafka::ConnectionId connection, std::string_view reason) override;
  void Warn(kafka::ConnectionId connection, std::string_view problem) override;
  void Encode(std::function<std::string()> work, std::function<void(std::string)> done) override;
  void TryPort(const std::string& host, uint16_t port,
               std::function<void(PortState)> done) override;

  // Wraps `done`, so that a reply from the node loop reaches it on this loop.
  template <typename T>
  kafka::Done<T> OnThisLoop(kafka::Done<T> done);
  void Post(std::function<void()> task);
  void PostAfter(Duration delay, std::function<void()> task);
  void ScheduleTurnAt(TimePoint when);
  void RunTurn();

  World& world_;
  SimProcess& process_;
  Random random_;
  std::vector<kafka::Fact> facts_;  // collected during the node's current turn
  std::deque<std::function<void()>> tasks_;
  // The open connections. The value is set while a request waits for its response.
  std::map<kafka::ConnectionId, Reply> connections_;
  kafka::ConnectionId last_connection_ = 0;
  TimePoint next_turn_ = kNever;
  uint64_t turn_generation_ = 0;
  TimePoint paused_until_{};
  kafka::Front front_;
};

}  // namespace kvorum::sim
