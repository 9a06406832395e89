#include "client/isr_keeper.h"

#include <algorithm>
#include <utility>

#include "client/record_text.h"

namespace kvorum::client {
namespace {

size_t EffectiveMinIsr(const CachedSettings& settings, const CachedTopic& topic) {
  const std::string name = "min.insync.replicas";
  const std::string* value = settings.FindConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, topic.name, name);
  if (value == nullptr && topic.min_insync_replicas == 1) {
    value = settings.FindConfig(v1::CONFIG_RESOURCE_TYPE_BROKER, "", name);
  }
  return value == nullptr ? static_cast<size_t>(topic.min_insync_replicas) : std::stoul(*value);
}

bool IsRecovering(const CachedPartition& partition) {
  return partition.leader_recovery_state == v1::LEADER_RECOVERY_STATE_RECOVERING;
}

}  // namespace

IsrKeeper::IsrKeeper(ControllerClient& client, int32_t broker_id, std::set<std::string> topics)
    : client_(client),
      broker_id_(broker_id),
      topics_(std::move(topics)),
      thread_([this] { Run(); }) {}

IsrKeeper::~IsrKeeper() {
  {
    const std::scoped_lock lock(mutex_);
    is_closed_ = true;
  }
  wake_.notify_all();
  thread_.join();
}

std::map<Grant, IsrKeeper::Leadership> IsrKeeper::FindLeaderships(const MetadataSnapshot& snapshot,
                                                                  int64_t broker_epoch) const {
  std::map<Grant, Leadership> found;
  const auto self = snapshot.brokers.find(broker_id_);
  if (self == snapshot.brokers.end() || self->second.epoch != broker_epoch) {
    return found;  // any leaderships are those of another process
  }
  for (const auto& [name, topic] : snapshot.topics) {
    if (topic->exclusive || (!topics_.empty() && !topics_.contains(name))) {
      continue;
    }
    const size_t min_isr = EffectiveMinIsr(*snapshot.settings, *topic);
    for (const auto& [index, partition] : topic->partitions) {
      if (partition.leader == broker_id_) {
        found[{name, index, partition.leader_epoch, IdText(topic->id)}] = {
            topic->id, partition, std::min(min_isr, partition.replicas.size()), nullptr};
      }
    }
  }
  return found;
}

IsrKeeper::Changes IsrKeeper::Update(const MetadataSnapshot& snapshot, int64_t broker_epoch) {
  std::map<Grant, Leadership> next = FindLeaderships(snapshot, broker_epoch);
  const std::scoped_lock lock(mutex_);
  Changes changes;
  for (auto& [grant, leadership] : next) {
    const auto before = leaderships_.find(grant);
    if (before == leaderships_.end() || before->second.topic_id != leadership.topic_id ||
        generation_ != snapshot.position.generation()) {
      changes.gained.push_back(grant);
      continue;
    }
    if (before->second.partition.partition_epoch == leadership.partition.partition_epoch) {
      leadership.proposal = before->second.proposal;
    }
    leaderships_.erase(before);
  }
  for (const auto& [grant, leadership] : std::exchange(leaderships_, std::move(next))) {
    changes.lost.insert(grant);
  }
  generation_ = snapshot.position.generation();
  broker_epoch_ = broker_epoch;
  active_.clear();
  for (const auto& [id, broker] : snapshot.brokers) {
    if (!broker.fenced && !broker.in_controlled_shutdown) {
      active_[id] = broker.epoch;
    }
  }
  return changes;
}

std::optional<std::set<int32_t>> IsrKeeper::RequiredReplicas(const Grant& grant) const {
  const std::scoped_lock lock(mutex_);
  const auto found = leaderships_.find(grant);
  if (found == leaderships_.end()) {
    return std::nullopt;
  }
  const Leadership& led = found->second;
  if (led.partition.isr.size() < led.min_isr || IsRecovering(led.partition)) {
    return std::nullopt;
  }
  std::set<int32_t> required(led.partition.isr.begin(), led.partition.isr.end());
  if (led.proposal != nullptr) {
    for (const v1::IsrMember& member : led.proposal->item.new_isr()) {
      required.insert(member.broker_id());
    }
  }
  return required;
}

void IsrKeeper::CaughtUp(const Grant& grant, int32_t follower, int64_t follower_epoch) {
  const std::scoped_lock lock(mutex_);
  if (active_.contains(follower) && active_.at(follower) == follower_epoch) {
    Propose(grant, {{follower, follower_epoch}}, std::nullopt, /*has_recovered=*/false);
  }
}

void IsrKeeper::Lagging(const Grant& grant, int32_t follower) {
  const std::scoped_lock lock(mutex_);
  if (follower != broker_id_) {
    Propose(grant, {}, follower, /*has_recovered=*/false);
  }
}

void IsrKeeper::Recovered(const Grant& grant) {
  const std::scoped_lock lock(mutex_);
  Propose(grant, {}, std::nullopt, /*has_recovered=*/true);
}

void IsrKeeper::AdmitActiveReplicas() {
  const std::scoped_lock lock(mutex_);
  for (const auto& [grant, leadership] : leaderships_) {
    Propose(grant, active_, std::nullopt, /*has_recovered=*/true);
  }
}

void IsrKeeper::Propose(const Grant& grant, const Members& joining, std::optional<int32_t> leaving,
                        bool has_recovered) {
  const auto found = leaderships_.find(grant);
  if (found == leaderships_.end() || found->second.proposal != nullptr) {
    return;
  }
  const CachedPartition& partition = found->second.partition;
  std::vector<int32_t> isr = partition.replicas;
  std::erase_if(isr, [&](int32_t id) {
    return id == leaving || (!joining.contains(id) && std::ranges::count(partition.isr, id) == 0);
  });
  if (IsRecovering(partition) ? !has_recovered : isr == partition.isr) {
    return;
  }
  found->second.proposal = std::make_shared<Proposal>();
  v1::AlterPartitionRequest::Item& item = found->second.proposal->item;
  item.set_topic_id(IdText(found->second.topic_id));
  item.set_partition_index(grant.partition);
  item.set_leader_epoch(partition.leader_epoch);
  item.set_partition_epoch(partition.partition_epoch);
  for (const int32_t id : isr) {
    v1::IsrMember& member = *item.add_new_isr();
    member.set_broker_id(id);
    member.set_broker_epoch(joining.contains(id) ? joining.at(id) : -1);
  }
  wake_.notify_all();
}

IsrKeeper::Batch IsrKeeper::Unanswered() const {
  constexpr size_t kMaxBatch = 1'000;
  Batch batch;
  for (const auto& [grant, led] : leaderships_) {
    if (led.proposal != nullptr && !led.proposal->is_answered && batch.size() < kMaxBatch) {
      batch.emplace_back(grant, led.proposal);
    }
  }
  return batch;
}

void IsrKeeper::NoteResults(const Batch& batch, const v1::AlterPartitionResponse& response) {
  for (int i = 0; i < response.results_size() && i < std::ssize(batch); ++i) {
    const auto& [grant, proposal] = batch[i];
    const std::string& reason = response.results(i).status().reason();
    proposal->is_answered = reason != "NOT_CONTROLLER";
    // After any other result, the stream delivers a new partition epoch.
    if (const auto led = leaderships_.find(grant); reason == "INELIGIBLE_REPLICA" &&
                                                   led != leaderships_.end() &&
                                                   led->second.proposal == proposal) {
      led->second.proposal = nullptr;
    }
  }
}

void IsrKeeper::Run() {
  constexpr std::chrono::milliseconds kPause{20};  // limits retries, and lets reports share a call
  std::unique_lock lock(mutex_);
  while (!is_closed_) {
    const Batch batch = Unanswered();
    if (batch.empty()) {
      wake_.wait(lock);
      continue;
    }
    v1::AlterPartitionRequest request;
    request.set_broker_id(broker_id_);
    request.set_broker_epoch(broker_epoch_);
    for (const auto& [grant, proposal] : batch) {
      *request.add_partitions() = proposal->item;
    }
    lock.unlock();
    const auto response =
        client_.AlterPartition(std::move(request), {.timeout = std::chrono::seconds(3)});
    lock.lock();
    if (response.ok()) {
      NoteResults(batch, *response);
    }
    wake_.wait_for(lock, kPause, [this] { return is_closed_; });
  }
}

}  // namespace kvorum::client
