#include "client/node.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "client/cpp/src/lease_keeper.h"
#include "client/cpp/src/node_runtime.h"

namespace kvorum::client {
namespace {

std::string NodeName(const NodeOptions& options) {
  std::array<char, 256> host{};
  return options.name.empty() && ::gethostname(host.data(), host.size() - 1) == 0 ? host.data()
                                                                                  : options.name;
}

}  // namespace

BasicNode::BasicNode(std::unique_ptr<NodeRuntime> runtime) : runtime_(std::move(runtime)) {}
BasicNode::~BasicNode() = default;

std::optional<CallError> BasicNode::Start() { return runtime_->Start(); }

std::optional<Grant> BasicNode::GrantOf(const std::string& topic, int32_t partition) const {
  return runtime_->ownership().Find(topic, partition);
}

std::stop_token BasicNode::LossOf(const Grant& grant) const {
  return runtime_->ownership().LossOf(grant);
}

const MetadataCache& BasicNode::cache() const { return runtime_->cache(); }
int64_t BasicNode::epoch() const { return runtime_->membership().status().epoch; }
bool BasicNode::is_connected() const { return runtime_->membership().status().is_connected; }
std::string BasicNode::error() const { return runtime_->error(); }

Node::Node(ControllerClient& client, const NodeOptions& options, std::chrono::milliseconds lease)
    : BasicNode(std::make_unique<NodeRuntime>(
          client, options,
          NodeRuntime::Kind{
              .session = {.log_ends = [] { return std::vector<v1::PartitionLogEnd>(); },
                          .name = NodeName(options)},
              .lease = lease,
              .on_changes =
                  [this](const MetadataChanges& changes) {
                    if (runtime().IsAffectedBy(changes)) {
                      lease_->Wake();
                    }
                  },
              .on_progress = [this](const Shard& /*shard*/,
                                    bool /*has_failed*/) { lease_->Wake(); },
              .on_start = [this] { lease_->Start(); },
              .hand_over = [this] { lease_->Leave(); }})),
      lease_(std::make_unique<LeaseKeeper>(client, runtime(), lease)) {
  if (options.topics.empty()) {
    runtime().BeginStop("the node has no topics; name the exclusive topics that it serves");
  }
}

Node::~Node() { Stop(); }

std::optional<Grant> Node::GrantFor(const std::string& topic, std::string_view key) const {
  return runtime().ownership().FindFor(topic, key);
}

void Node::AddLoad(const Grant& grant, double amount) {
  runtime().ownership().AddLoad(grant, amount);
}

bool Node::is_ready() const { return lease_->IsReady(); }
bool Node::is_proven() const { return lease_->IsProven(); }

void Node::Stop() { runtime().Stop(); }

ReplicatedNode::ReplicatedNode(ControllerClient& client, const NodeOptions& options,
                               const ReplicaStorage& storage)
    : BasicNode(std::make_unique<NodeRuntime>(
          client, options,
          NodeRuntime::Kind{
              .session = {.log_ends = storage.log_ends,
                          .previous_epoch = storage.previous_epoch,
                          .early_fencing = true},
              .on_changes = [this](const MetadataChanges& changes) { OnChanges(changes); },
              .on_progress =
                  [this](const Shard& shard, bool has_failed) {
                    if (has_failed) {
                      runtime().BeginStop(fmt::format("cannot open partition {} of topic {}",
                                                      shard.partition, shard.topic));
                    }
                  }})),
      isr_(client, options.id, options.topics) {}

ReplicatedNode::~ReplicatedNode() { Stop(); }

void ReplicatedNode::Stop() { runtime().Stop(); }

void ReplicatedNode::OnChanges(const MetadataChanges& changes) {
  if (!runtime().IsAffectedBy(changes) && !changes.settings && changes.brokers.empty()) {
    return;
  }
  const std::shared_ptr<const MetadataSnapshot> snapshot = cache().Snapshot();
  for (const std::string& name : runtime().options().topics) {
    if (snapshot->topics.contains(name) && snapshot->topics.at(name)->exclusive) {
      runtime().BeginStop(fmt::format("topic '{}' is exclusive; serve it with a Node", name));
    }
  }
  const IsrKeeper::Changes leaderships = isr_.Update(*snapshot, epoch());
  runtime().ownership().Change([&leaderships](PartitionTable& table, Ownership::Time /*now*/) {
    table.LoseIf([&leaderships](const Shard& shard, int64_t token) {
      return leaderships.lost.contains({shard.topic, shard.partition, token});
    });
    for (const Grant& grant : leaderships.gained) {
      table.Add({grant.topic, grant.partition}, grant.token, grant.topic_id);
    }
  });
}

}  // namespace kvorum::client
