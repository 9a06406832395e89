#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/base/check.h"
#include "server/base/random.h"
#include "server/kafka/front/ports.h"
#include "server/kafka/wire/api.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Returns the name of a controller in a broker's configuration. It stays valid if the machine
// moves.
std::string ConfiguredHost(NodeId controller);

// One of a broker's channels to the controllers. It keeps a connection to each host, and carries
// one request at a time. As in Kafka, a request that times out closes its connection.
class KafkaChannel {
 public:
  KafkaChannel(World& world, int broker, Random random)
      : world_(world), broker_(broker), random_(random) {}

  // Calls `done` once and later, with nullopt if the request failed, unless Abandon is called
  // first.
  template <typename Request>
  void Call(const std::string& host, const Request& request, Duration timeout,
            std::function<void(const std::optional<typename Request::Response>&)> done);

  // Closes all connections. The pending request fails.
  void Reset();
  // Closes all connections and drops the pending request without a callback, as a process exit
  // does.
  void Abandon();

  // Returns the end of the committed log when the last request's connection was opened.
  Offset committed_at_connect() const { return committed_at_connect_; }

 private:
  using Done = std::function<void(const std::optional<std::string>&)>;
  struct Connection {
    std::optional<ProcessId> process;  // set once it is accepted
    kafka::ConnectionId id = 0;
    Offset committed_at_connect;
  };

  void Exchange(const std::string& host, std::string frame, Duration timeout, Done done);
  void Deliver(uint64_t call, const std::string& host, Connection& connection, std::string frame);
  // Runs `arrival` after the network's delay, unless the message is lost.
  void Carry(NodeId controller, std::function<void()> arrival);
  void Complete(uint64_t call, const std::optional<std::string>& response);
  void Disconnect(const std::string& host);
  std::optional<NodeId> Resolve(const std::string& host) const;

  World& world_;
  const int broker_;
  Random random_;
  std::map<std::string, std::shared_ptr<Connection>> connections_;
  // The newest call. It is pending while `done_` is set.
  uint64_t call_ = 0;
  std::string host_;
  Done done_;
  Offset committed_at_connect_;
};

template <typename Request>
void KafkaChannel::Call(
    const std::string& host, const Request& request, Duration timeout,
    std::function<void(const std::optional<typename Request::Response>&)> done) {
  const auto version =
      static_cast<int16_t>(random_.Between(Request::kApi.min_version, Request::kApi.max_version));
  const kafka::Format format = Request::kApi.FormatOf(version);
  const auto id = static_cast<int32_t>(call_);
  Exchange(host,
           kafka::Encode(kafka::RequestHeader{Request::kApi.key, version, id, "sim"},
                         {.is_flexible = false}) +
               kafka::Encode(kafka::NoFields(), format) + kafka::Encode(request, format),
           timeout, [format, id, done = std::move(done)](const std::optional<std::string>& bytes) {
             std::optional<typename Request::Response> response;
             if (bytes.has_value()) {
               kafka::Reader reader(*bytes, format);
               int32_t correlation_id = -1;
               kafka::NoFields header_tags;
               reader(correlation_id, header_tags, response.emplace());
               KVORUM_CHECK(reader.error().empty() && reader.rest().empty() && correlation_id == id,
                            "invariant 49 KafkaSurvives: malformed {} response: {}",
                            Request::kApi.name, reader.error());
             }
             done(response);
           });
}

}  // namespace kvorum::sim
