#pragma once

#include <string>
#include <vector>

#include "tests/unit/shards/exclusive_topics_fixture.h"

namespace kvorum::controller {

// Drives ephemeral nodes and prepared moves by hand.
class ServicesTest : public ExclusiveTopicsFixture {
 protected:
  ServicesTest() {
    config.limits.max_ephemeral_nodes = 5;
    config.limits.max_ephemeral_nodes_per_principal = 3;
  }

  // The node `first` has all partitions open.
  void SetUp() override {
    config.max_idle_interval = {};
    Start();
    CreateShards(kShards);
    first = Arrive();
    Settle();
    ASSERT_EQ(Held(first), kShards);
  }

  v1::RegisterBrokerRequest Pod(const std::vector<std::string>& topics = {"shards"}) {
    v1::RegisterBrokerRequest request = Registration(-1, ++incarnation);
    request.set_name(fmt::format("pod-{}", int{incarnation}));
    request.mutable_topics()->Assign(topics.begin(), topics.end());
    request.mutable_ephemeral_lease()->set_seconds(kLease.count());
    return request;
  }
  int32_t Arrive(const v1::RegisterBrokerRequest& pod) {
    const auto response = std::get<v1::RegisterBrokerResponse>(Do(pod)->reply.value().value());
    v1::ClaimPartitionsRequest& node = nodes[response.ephemeral_id()];
    node.set_broker_id(response.ephemeral_id());
    node.set_broker_epoch(response.broker_epoch());
    *node.mutable_lease() = pod.ephemeral_lease();
    *node.mutable_topics() = pod.topics();
    node.mutable_progress();
    return response.ephemeral_id();
  }
  int32_t Arrive() { return Arrive(Pod()); }
  v1::NodeProgress& Progress(int32_t id) { return *nodes.at(id).mutable_progress(); }
  int Held(int32_t id) const { return nodes.at(id).held_tokens_size(); }
  // Lets all nodes finish their moves, and keeps them renewing for `time`.
  void Settle(std::chrono::seconds time = {}) {
    for (int round = 0; round < time.count() + 6; ++round) {
      Pass(std::chrono::seconds(round < time.count() ? 1 : 0));
      for (const auto& [id, node] : nodes) {
        *Progress(id).mutable_ready() = Sync(id).incoming();
      }
    }
  }
  // Returns the result's status code.
  int32_t SetConfig(v1::ConfigResourceType type, const std::string& resource, const char* name,
                    const std::string& value,
                    v1::ConfigOperation operation = v1::CONFIG_OPERATION_SET) {
    v1::AlterConfigsRequest request;
    auto& item = *request.add_resources();
    item.mutable_resource()->set_type(type);
    item.mutable_resource()->set_name(resource);
    item.add_operations()->set_operation(operation);
    item.mutable_operations(0)->set_name(name);
    item.mutable_operations(0)->set_value(value);
    const CommandReply reply = Do(request)->reply.value().value();
    return std::get<v1::AlterConfigsResponse>(reply).results(0).status().code();
  }

  int32_t first = -1;
  char incarnation = 0;
};

}  // namespace kvorum::controller
