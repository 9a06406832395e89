#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>

#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/topic.pb.h"
#include "server/base/random.h"

namespace kvorum::bench {

inline constexpr int64_t kPartitionsPerRequest = 10'000;

struct PartitionBenchOptions {
  int64_t partitions = 1'000'000;
  int32_t brokers = 100;
  int32_t replication_factor = 3;
  bool with_subscribers = false;  // of a cluster: one for each broker
};

// Topics of 10 to 1,000 partitions, as many as fit a request at a time. The same in every run.
class TopicRequests {
 public:
  TopicRequests(const PartitionBenchOptions& options, int64_t partitions_per_request)
      : options_(options), per_request_(partitions_per_request), left_(options.partitions) {}

  // nullopt: there are as many partitions as asked for.
  std::optional<v1::CreateTopicsRequest> Next();

 private:
  const PartitionBenchOptions options_;
  const int64_t per_request_;
  int64_t left_;
  int64_t topics_ = 0;
  Random random_{7};
};

inline v1::RegisterBrokerRequest MakeRegistration(int32_t id) {
  v1::RegisterBrokerRequest request;
  request.set_broker_id(id);
  request.set_incarnation_id(fmt::format("incarnation{:05}", id));
  v1::Endpoint& endpoint = *request.add_endpoints();
  endpoint.set_name("PLAINTEXT");
  endpoint.set_host(fmt::format("broker-{}", id));
  endpoint.set_port(9092);
  request.set_rack(fmt::format("rack-{}", id % 3));
  return request;
}

// The same against three controllers on loopback with fsync on; prints its own table.
int RunCluster(const PartitionBenchOptions& options);

}  // namespace kvorum::bench
