#include "tests/sim/kafka/kafka_channel.h"

#include <fmt/format.h>

#include "server/base/crc32c.h"
#include "tests/sim/kafka/sim_listener.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {

std::string ConfiguredHost(NodeId controller) { return fmt::format("k{}", controller); }

std::optional<NodeId> KafkaChannel::Resolve(const std::string& host) const {
  for (const auto* machines : {&world_.controllers, &world_.clones}) {
    for (const auto& [id, machine] : *machines) {
      if (host == machine->address().host || host == ConfiguredHost(id)) {
        return id;
      }
    }
  }
  return std::nullopt;
}

void KafkaChannel::Exchange(const std::string& host, std::string frame, Duration timeout,
                            Done done) {
  KVORUM_CHECK(done_ == nullptr, "broker {} has two requests on one channel", broker_);
  const uint64_t call = ++call_;
  host_ = host;
  done_ = std::move(done);
  std::shared_ptr<Connection>& connection = connections_[host];
  if (connection == nullptr) {
    connection = std::make_shared<Connection>();
    connection->committed_at_connect = world_.ghost.end_offset();
  }
  committed_at_connect_ = connection->committed_at_connect;
  const std::optional<NodeId> controller = Resolve(host);
  // An address that a controller has left fails at once.
  world_.queue.After(controller.has_value() ? timeout : world_.network_faults.max_delay,
                     [this, call] { Complete(call, std::nullopt); });
  if (controller.has_value()) {
    Carry(*controller, [this, call, host, connection, frame = std::move(frame)] {
      Deliver(call, host, *connection, frame);
    });
  }
}

// A request is delivered even if its sender has given up or ended meanwhile.
void KafkaChannel::Deliver(uint64_t call, const std::string& host, Connection& connection,
                           std::string frame) {
  const std::optional<NodeId> controller = Resolve(host);
  if (!controller.has_value()) {
    return;
  }
  const auto reply = [this, call, from = *controller](std::optional<std::string> response) {
    Carry(from, [this, call, response = std::move(response)] { Complete(call, response); });
  };
  SimProcess* process = world_.RunningOn(*controller);
  if (process == nullptr || connection.process.value_or(process->id()) != process->id()) {
    return reply(std::nullopt);  // refused or reset
  }
  if (!connection.process.has_value()) {
    connection.process = process->id();
    connection.id = process->kafka_listener().Accept();
  }
  process->kafka_listener().Receive(connection.id, std::move(frame), reply);
}

void KafkaChannel::Carry(NodeId controller, std::function<void()> arrival) {
  // TCP repairs most losses. The others stall the connection until the request times out.
  constexpr uint64_t kLossesPerStall = 4;
  const NetworkFaults& faults = world_.network_faults;
  if (!world_.IsCut(broker_, controller) &&
      !random_.OneIn(faults.drop_permille, 1000 * kLossesPerStall)) {
    world_.queue.After(DrawBetween(random_, faults.min_delay, faults.max_delay),
                       std::move(arrival));
  }
}

void KafkaChannel::Complete(uint64_t call, const std::optional<std::string>& response) {
  if (call != call_ || done_ == nullptr) {
    return;
  }
  if (response.has_value()) {
    world_.log.Mix(Hash64(*response));
  } else {
    Disconnect(host_);
  }
  std::exchange(done_, nullptr)(response);
}

void KafkaChannel::Disconnect(const std::string& host) {
  const auto closed = connections_.extract(host);
  if (closed.empty() || !closed.mapped()->process.has_value()) {
    return;
  }
  const Connection connection = *closed.mapped();
  Carry(connection.process->node, [this, connection] {
    if (SimProcess* process = world_.FindProcess(*connection.process)) {
      process->kafka_listener().Disconnect(connection.id);
    }
  });
}

void KafkaChannel::Reset() {
  while (!connections_.empty()) {
    Disconnect(std::string(connections_.begin()->first));
  }
  Complete(call_, std::nullopt);
}

void KafkaChannel::Abandon() {
  done_ = nullptr;
  Reset();
}

}  // namespace kvorum::sim
