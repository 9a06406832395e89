#pragma once

#include <map>
#include <memory>

#include "absl/status/status.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/base/mutex.h"
#include "server/config/server_config.h"
#include "server/kafka/net/kafka_listener.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// The Kafka listener of a controller without data. It refuses every Fetch with an error that
// teaches the broker nothing, and records the broker's position. Owned by ControllerHost; any
// thread.
class BrokerSurvey {
 public:
  BrokerSurvey(const ServerConfig& config, std::shared_ptr<rpc::Security> security,
               AccessPolicy access)
      : config_(config), security_(std::move(security)), access_(std::move(access)) {}

  // Opens the listener if necessary, and forgets all positions. From now on, brokers are admitted
  // by the users and ACLs of `candidate`. REQUIRES: kafka-listener is set.
  absl::Status Begin(const MetadataImage& candidate);
  void Stop();
  // Takes a connection to a port that is shared with gRPC. It is closed before Begin.
  void Adopt(int fd);

  void AddPositionsTo(v1::DescribeNodeResponse& description) const;

 private:
  void Record(const v1::BrokerPosition& position);

  const ServerConfig& config_;
  const std::shared_ptr<rpc::Security> security_;
  const AccessPolicy access_;
  mutable Mutex mutex_;
  std::map<int32_t, v1::BrokerPosition> positions_ GUARDED_BY(mutex_);
  Mutex listener_mutex_;
  std::unique_ptr<kafka::KafkaListener> listener_ GUARDED_BY(listener_mutex_);
};

}  // namespace kvorum
