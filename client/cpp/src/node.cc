#include "client/node.h"

#include <fmt/format.h>

#include <utility>

#include "client/cpp/src/lease_keeper.h"
#include "client/cpp/src/node_runtime.h"

namespace kvorum::client {

BasicNode::BasicNode(std::unique_ptr<NodeRuntime> runtime) : runtime_(std::move(runtime)) {}
BasicNode::~BasicNode() = default;

std::optional<CallError> BasicNode::Start() { return runtime_->Start(); }

std::optional<Grant> BasicNode::GrantOf(const std::string& topic, int32_t partition) const {
  return runtime_->ownership().Find(topic, partition);
}

const MetadataCache& BasicNode::cache() const { return runtime_->cache(); }
int64_t BasicNode::epoch() const { return runtime_->epoch(); }
bool BasicNode::is_connected() const { return runtime_->is_connected(); }
std::string BasicNode::error() const { return runtime_->error(); }

Node::Node(ControllerClient& client, const NodeOptions& options, std::chrono::milliseconds lease)
    : BasicNode(std::make_unique<NodeRuntime>(
          client, options,
          BrokerSessionOptions{.log_ends = [] { return std::vector<v1::PartitionLogEnd>(); }},
          [this](const MetadataChanges& changes) {
            if (runtime().IsAffectedBy(changes)) {
              lease_->Wake();
            }
          },
          [this](const Grant& grant, bool has_failed) {
            if (has_failed) {
              lease_->Decline(grant.token);
            }
            lease_->Wake();
          })),
      lease_(std::make_unique<LeaseKeeper>(client, runtime(), lease)) {
  if (options.topics.empty()) {
    runtime().Fail("the node has no topics; name the exclusive topics that it serves");
  }
}

Node::~Node() { Stop(); }

void Node::Stop() {
  lease_->Leave();
  runtime().Stop();
}

ReplicatedNode::ReplicatedNode(ControllerClient& client, const NodeOptions& options,
                               const ReplicaStorage& storage)
    : BasicNode(std::make_unique<NodeRuntime>(
          client, options,
          BrokerSessionOptions{.log_ends = storage.log_ends,
                               .previous_epoch = storage.previous_epoch,
                               .early_fencing = true},
          [this](const MetadataChanges& changes) { OnChanges(changes); },
          [this](const Grant& grant, bool has_failed) {
            if (has_failed) {
              runtime().Fail(fmt::format("cannot open partition {} of topic {}", grant.partition,
                                         grant.topic));
            }
          })),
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
      runtime().Fail(fmt::format("topic '{}' is exclusive; serve it with a Node", name));
    }
  }
  const IsrKeeper::Changes leaderships = isr_.Update(*snapshot, epoch());
  runtime().ownership().Update(
      [&leaderships](const Grant& grant) { return leaderships.lost.contains(grant); },
      leaderships.gained);
}

}  // namespace kvorum::client
