#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "client/broker_session.h"
#include "client/metadata_cache.h"
#include "client/node.h"

namespace kvorum::client {

// Keeps a node registered, and its copy of the metadata current. Owned by NodeRuntime; thread-safe,
// except that Start, Register and Stop must not overlap.
class Membership {
 public:
  struct Status {
    int32_t id = -1;
    int64_t epoch = -1;  // -1: not registered
    bool is_connected = false;
    std::string fatal_error;
  };

  // Returns a broker session with a complete copy of the metadata.
  static std::unique_ptr<Membership> Fixed(ControllerClient& client,
                                           const BrokerSessionOptions& identity,
                                           MetadataCache& cache, const NodeOptions& options);
  // Returns a registration that ends with the node's lease, and a copy of only its partitions.
  static std::unique_ptr<Membership> Ephemeral(ControllerClient& client,
                                               const BrokerSessionOptions& identity,
                                               std::chrono::milliseconds lease,
                                               MetadataCache& cache, const NodeOptions& options);

  virtual ~Membership() = default;

  virtual void Start() {}
  virtual void Stop() = 0;
  virtual Status status() const = 0;

  // LeaseKeeper calls these. A broker session ignores them, because it has its own heartbeats.
  virtual std::optional<CallError> Register() { return std::nullopt; }
  virtual void NoteRenewal(int64_t /*epoch*/, const CallError* /*error*/) {}
};

}  // namespace kvorum::client
