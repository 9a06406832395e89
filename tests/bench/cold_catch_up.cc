#include "tests/bench/cold_catch_up.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string>

#include "kvorum/v1/stream.grpc.pb.h"
#include "kvorum/v1/topic.pb.h"
#include "server/base/check.h"
#include "tests/bench/load.h"
#include "tests/bench/thread_costs.h"
#include "tests/support/cluster.h"

namespace kvorum::bench {
namespace {

void CreatePartitions(testing::Cluster& cluster, int count) {
  const auto client = cluster.MakeClient(std::chrono::seconds(60));
  v1::RegisterBrokerRequest broker;
  broker.set_broker_id(1);
  broker.set_incarnation_id(std::string(16, 'b'));
  v1::Endpoint* endpoint = broker.add_endpoints();
  endpoint->set_name("PLAINTEXT");
  endpoint->set_host("localhost");
  endpoint->set_port(9092);
  const auto registered = client->RegisterBroker(broker);
  KVORUM_CHECK(registered.ok(), "cannot register");
  v1::HeartbeatRequest beat;
  beat.set_broker_id(1);
  beat.set_broker_epoch(registered->broker_epoch());
  beat.set_applied_offset(registered->broker_epoch() + 1);
  constexpr int kPerTopic = 5'000;
  for (int made = 0; made < count; made += kPerTopic) {
    // On a slow machine, creating all topics takes longer than the broker's session.
    for (bool fenced = true; fenced;) {
      const auto answer = client->Heartbeat(beat);
      KVORUM_CHECK(answer.ok(), "no heartbeat");
      fenced = answer->is_fenced();
      beat.set_applied_offset(answer->header().committed().offset());
    }
    v1::CreateTopicsRequest request;
    v1::NewTopic* topic = request.add_topics();
    topic->set_name(fmt::format("topic-{}", made));
    topic->set_partition_count(std::min(kPerTopic, count - made));
    topic->set_replication_factor(1);
    const auto answer = client->CreateTopics(request);
    KVORUM_CHECK(answer.ok() && answer->results(0).status().code() == 0, "cannot create topics");
  }
}

}  // namespace

ColdCatchUp MeasureColdCatchUp(const std::string& daemon, int partitions, bool is_secure) {
  setenv("KVORUM_TEST_DAEMON", daemon.c_str(), 1);
  testing::Cluster cluster({.is_secure = is_secure});
  cluster.StartAll();
  const int node = cluster.WaitForLeader();
  KVORUM_CHECK(node >= 0, "no leader; logs in {}", cluster.path());
  CreatePartitions(cluster, partitions);
  const auto stub = v1::MetadataStreamService::NewStub(
      MakeChannels({cluster.endpoint(node), cluster.credentials()}, 1).front());
  grpc::ClientContext context;
  const ThreadMeter server(cluster.process(node).pid());
  const ThreadMeter subscriber(getpid());
  const auto begun = Tally::Clock::now();
  const auto reader = stub->Subscribe(&context, v1::SubscribeRequest());
  size_t bytes = 0;
  v1::SubscribeResponse message;
  while (std::ranges::none_of(message.updates(), &v1::MetadataUpdate::has_snapshot_end)) {
    KVORUM_CHECK(reader->Read(&message), "the stream ended before the snapshot did");
    bytes += message.ByteSizeLong();
  }
  const ColdCatchUp result{
      .seconds = std::chrono::duration<double>(Tally::Clock::now() - begun).count(),
      .mib = static_cast<double>(bytes) / (1 << 20),
      .server_cpu_seconds = server.ReadTotal().cpu_us / 1e6,
      .subscriber_cpu_seconds = subscriber.ReadTotal().cpu_us / 1e6};
  context.TryCancel();
  return result;
}

}  // namespace kvorum::bench
