// The part of ShardManager that exchanges the lists of standbys with the nodes.

#include "server/commands/brokers/leases.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/partition_sets.h"
#include "server/commands/claims/topic_settings.h"
#include "server/shards/service_monitor.h"
#include "server/shards/shard_manager.h"

namespace kvorum::shards {

// Keeps the standbys that a node has prepared for an earlier leader.
void ShardManager::AdoptStandbys(const v1::LeaseRecord& lease) {
  const BrokerEpoch epoch(lease.broker_epoch());
  for (const std::string& name : lease.topics()) {
    const Topic* topic = image().topics().Find(name);
    if (topic == nullptr || !topic->is_exclusive ||
        !TopicSettings::Of(image(), *topic).has_standbys) {
      continue;
    }
    marked_.insert(topic->id);
    const std::set<PartitionKey>& prepared = reports_.Find(epoch)->prepared_standbys;
    for (auto next = prepared.lower_bound({topic->id, 0});
         next != prepared.end() && next->topic_id == topic->id; ++next) {
      if (!reports_.standbys().Find(*next).has_value()) {
        reports_.standbys().Set(*next, epoch);
      }
    }
  }
}

void ShardManager::ReportStandbys(TimePoint now, const v1::LeaseRecord& lease,
                                  v1::ClaimPartitionsResponse& response) {
  const BrokerEpoch epoch(lease.broker_epoch());
  const NodeReport& report = *reports_.Find(epoch);
  if (!report.accepts_standbys || lease.stopping()) {
    return;
  }
  for (const PartitionKey& key : reports_.standbys().OfLease(epoch)) {
    const Topic& topic = *image().topics().Find(key.topic_id);
    const Claim* claim = image().claims().Find(*topic.name, key.index);
    if (PlannedOwner(*topic.partitions.Find(key.index)).value() == lease.broker_id() ||
        (claim != nullptr && claim->lease == epoch) || !Serves(lease, topic)) {
      continue;
    }
    AddToPartitionSets(topic, key.index, *response.mutable_standby());
    if (report.prepared_standbys.contains(key)) {
      monitor_->NotePreparedStandby(now, key);
    }
  }
}

}  // namespace kvorum::shards
