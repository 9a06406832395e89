#pragma once

#include <map>
#include <set>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {

// Drives the nodes of exclusive topics by hand.
class ExclusiveTopicsFixture : public ControllerFixture {
 protected:
  static constexpr std::chrono::seconds kLease{5};
  static constexpr int kShards = 6;

  void Start() {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    config.broker_session_timeout = std::chrono::seconds(3600);
    Activate();
  }

  void Pass(Duration time) {
    RunTimersFor(time);
    CommitAll();
  }
  CommandHeard Do(const Command& command) {
    CommandHeard heard = Submit(command);
    Pass({});
    return heard;
  }
  void CreateShards(int32_t count, const std::string& name = "shards") {
    v1::CreateTopicsRequest request;
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name(name);
    topic.set_partition_count(count);
    topic.set_exclusive(true);
    Do(request);
  }
  void DeleteShards() {
    v1::DeleteTopicsRequest request;
    request.add_topics()->set_name("shards");
    Do(request);
  }
  void Join(int32_t id) {
    v1::ClaimPartitionsRequest& node = nodes[id] = {};
    node.set_broker_id(id);
    node.set_broker_epoch(RegisterUnfenced(id));
    node.mutable_lease()->set_seconds(kLease.count());
    node.add_topics("shards");
    Sync(id);
  }
  // Makes one call as a library would. The next call releases the revoked claims.
  v1::ClaimPartitionsResponse Sync(int32_t id) {
    v1::ClaimPartitionsRequest& node = nodes.at(id);
    auto response = std::get<v1::ClaimPartitionsResponse>(Do(node)->reply.value().value());
    std::set<int64_t> held(node.held_tokens().begin(), node.held_tokens().end());
    for (const v1::PartitionClaim& claim : response.granted()) {
      EXPECT_GT(claim.token(), std::exchange(last_claim, claim).token());
      held.insert(claim.token());
      node.set_highest_token(claim.token());
    }
    for (const int64_t token : response.revoked_tokens()) {
      held.erase(token);
    }
    node.mutable_held_tokens()->Assign(held.begin(), held.end());
    return response;
  }
  // Expects that the node gets `count` partitions after exactly `time`.
  void ExpectGrantAfter(Duration time, int32_t id, int count) {
    for (; time > Duration::zero(); time -= std::chrono::milliseconds(500)) {
      EXPECT_EQ(Sync(id).granted_size(), 0);
      Pass(std::chrono::milliseconds(500));
    }
    EXPECT_EQ(Sync(id).granted_size(), count);
  }
  ErrorReason GuardedWrite(const v1::PartitionClaim& claim) {
    v1::CommitRequest request;
    *request.add_preconditions()->mutable_claim() = claim;
    *request.add_operations()->mutable_put_entry() = Put("k");
    return Do(request)->reason();
  }
  v1::DataPlaneStatus Problems() {
    v1::DataPlaneStatus status;
    controller().DescribeDuties(now, *committed, status);
    return status;
  }
  int32_t LeadersOn(int32_t id) const { return committed->topics().LoadOf(BrokerId(id)).leaders; }

  std::map<int32_t, v1::ClaimPartitionsRequest> nodes;
  v1::PartitionClaim last_claim;
};

}  // namespace kvorum::controller
