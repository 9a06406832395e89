#include "tests/bench/partition_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "server/base/check.h"
#include "tests/bench/load.h"
#include "tests/bench/stream_probe.h"
#include "tests/support/cluster.h"

namespace kvorum::bench {
namespace {

constexpr int32_t kFailing = 0;

template <typename T>
const T& Checked(const client::Result<T>& result) {
  KVORUM_CHECK(result.ok(), "{}", result.error().message);
  return *result;
}

// Brokers that say they have applied everything.
class Brokers {
 public:
  explicit Brokers(client::ControllerClient& client) : client_(client) {}

  void Add(int32_t id) {
    epochs_[id] = Checked(client_.RegisterBroker(MakeRegistration(id))).broker_epoch();
    while (Beat(id, /*want_fence=*/false).is_fenced()) {
    }
  }
  v1::HeartbeatResponse Beat(int32_t id, bool want_fence) {
    v1::HeartbeatRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(epochs_.at(id));
    request.set_applied_offset(applied_);
    request.set_want_fence(want_fence);
    const v1::HeartbeatResponse response = Checked(client_.Heartbeat(request));
    applied_ = std::max(applied_, response.header().committed().offset());
    return response;
  }

 private:
  client::ControllerClient& client_;
  std::map<int32_t, int64_t> epochs_;
  int64_t applied_ = 0;
};

// A subscriber for each broker, spread over the controllers, of the partitions that it hosts.
std::vector<std::unique_ptr<StreamProbe>> Subscribe(const testing::Cluster& cluster,
                                                    client::ControllerClient& client) {
  const v1::ListBrokersResponse all = Checked(client.ListBrokers({}));
  std::vector<std::unique_ptr<StreamProbe>> subscribers;
  for (const v1::BrokerInfo& broker : all.brokers()) {
    client::MetadataWatcherOptions options;
    options.filter.set_hosted_by_broker(true);
    options.first_endpoint = cluster.endpoint(broker.broker_id() % cluster.size());
    subscribers.push_back(
        std::make_unique<StreamProbe>(cluster.MakeClient()->endpoints(), options, &broker));
    subscribers.back()->Await(all.header().applied().offset());
  }
  return subscribers;
}

// Fences brokers one after the other, and prints the medians.
void FenceInTurn(Brokers& brokers, int32_t first, int32_t end,
                 const std::vector<std::unique_ptr<StreamProbe>>& subscribers) {
  std::vector<double> answered;
  std::vector<double> delivered;
  for (int32_t id = first; id < end; ++id) {
    // Followers apply later than the leader answers: what came before must be over.
    std::this_thread::sleep_until(Tally::Clock::now() + std::chrono::milliseconds(300));
    const auto sent = Tally::Clock::now();
    const v1::HeartbeatResponse answer = brokers.Beat(id, /*want_fence=*/true);
    answered.push_back(MillisSince(sent));
    KVORUM_CHECK(answer.is_fenced(), "it is not fenced");
    for (const std::unique_ptr<StreamProbe>& subscriber : subscribers) {
      subscriber->Await(answer.header().applied().offset());
    }
    delivered.push_back(MillisSince(sent));
  }
  const auto line = [&](std::string_view what, const std::vector<double>& times) {
    std::cout << fmt::format("{:<58}{:>13.1f} ms\n",
                             fmt::format("fence, {} subscribers: {}", subscribers.size(), what),
                             Median(times));
  };
  line("committed and answered after", answered);
  if (!subscribers.empty()) {
    line("the last has it after", delivered);
  }
}

}  // namespace

std::optional<v1::CreateTopicsRequest> TopicRequests::Next() {
  v1::CreateTopicsRequest request;
  int64_t room = std::min(left_, per_request_);
  while (room > 0 && request.topics_size() < 1'000) {
    const auto drawn = static_cast<int64_t>(random_.Between(10, 1'000));
    const int64_t count = room < 10 ? room : std::min(drawn, room);
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name(fmt::format("topic-{:06}", topics_++));
    topic.set_partition_count(static_cast<int32_t>(count));
    topic.set_replication_factor(options_.replication_factor);
    room -= count;
    left_ -= count;
  }
  return request.topics().empty() ? std::nullopt : std::optional(std::move(request));
}

int RunCluster(const PartitionBenchOptions& options) {
  testing::ClusterOptions cluster_options;
  cluster_options.run_flags = {"--broker-session-timeout-ms", "600000"};
  testing::Cluster cluster(cluster_options);
  cluster.StartAll();
  KVORUM_CHECK(cluster.WaitForLeader() >= 0, "no leader");
  const auto client = cluster.MakeClient(std::chrono::minutes(2));
  Brokers brokers(*client);
  for (int32_t id = 0; id < options.brokers; ++id) {
    brokers.Add(id);
  }
  TopicRequests requests(options, kPartitionsPerRequest - 1'000);
  std::vector<double> latencies;
  const auto start = std::chrono::steady_clock::now();
  while (const auto request = requests.Next()) {
    const auto sent = std::chrono::steady_clock::now();
    Checked(client->CreateTopics(*request));
    latencies.push_back(MillisSince(sent));
  }
  const double created = MillisSince(start);
  std::sort(latencies.begin(), latencies.end());
  v1::GetBrokerRequest get;
  get.set_broker_id(kFailing);
  const v1::BrokerInfo before = Checked(client->GetBroker(get)).broker();
  std::cout << fmt::format(
      "three controllers on loopback with fsync: {} partitions of {} replicas, {} brokers\n\n"
      "{:<58}{:>13.2f} us\n{:<58}{:>13.1f} ms\n{:<58}{:>16}\n{:<58}{:>16}\n",
      options.partitions, options.replication_factor, options.brokers,
      "create: committed and answered, per partition",
      created * 1000 / static_cast<double>(options.partitions),
      "create: a request of some 9,000 partitions, median", latencies[latencies.size() / 2],
      "fence: leaderships moved", before.leader_count(), "fence: partitions changed",
      before.in_sync_count());
  const int32_t fences = std::clamp(options.brokers / 2, 1, 5);
  FenceInTurn(brokers, 0, fences, {});
  if (options.with_subscribers) {
    FenceInTurn(brokers, fences, 2 * fences, Subscribe(cluster, *client));
  }
  return 0;
}

}  // namespace kvorum::bench
