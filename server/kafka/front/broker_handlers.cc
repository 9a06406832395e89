#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/commands/brokers/brokers_commands.h"
#include "server/commands/topics/topics_commands.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/front/item_batch.h"
#include "server/metadata/kafka_features.h"

namespace kvorum::kafka {
namespace {

// Kafka has one error for a sender that is unregistered and for one that was replaced.
Error AsSenderError(Error error) {
  return error.Is(ErrorReason::BROKER_ID_NOT_REGISTERED)
             ? Error(ErrorReason::STALE_BROKER_EPOCH, *error.message)
             : error;
}

v1::RegisterBrokerRequest RegistrationCommand(const BrokerRegistrationRequest& request) {
  v1::RegisterBrokerRequest command;
  command.set_broker_id(request.broker_id);
  command.set_incarnation_id(request.incarnation_id.ToBytes());
  command.set_rack(request.rack.value_or(""));
  command.set_previous_broker_epoch(request.previous_broker_epoch);
  for (const BrokerListener& listener : request.listeners) {
    v1::Endpoint& endpoint = *command.add_endpoints();
    endpoint.set_name(listener.name);
    endpoint.set_host(listener.host);
    endpoint.set_port(listener.port);
    endpoint.set_security_protocol(listener.security_protocol);
  }
  for (const FeatureRange& range : request.features) {
    v1::SupportedFeature& feature = *command.add_features();
    feature.set_name(std::string(FromKafkaFeatureName(range.name)));
    feature.set_min_level(range.min_version);
    feature.set_max_level(range.max_version);
  }
  for (const Uuid& dir : request.log_dirs) {
    command.add_log_dirs(dir.ToBytes());
  }
  return command;
}

void AddIsrChange(const Uuid& topic_id, const AlterPartitionRequest::Partition& partition,
                  v1::AlterPartitionRequest::Item& item) {
  item.set_topic_id(topic_id.ToString());
  item.set_partition_index(partition.index);
  item.set_leader_epoch(partition.leader_epoch);
  item.set_partition_epoch(partition.partition_epoch);
  item.set_leader_recovery_state(
      static_cast<v1::LeaderRecoveryState>(partition.leader_recovery_state));
  const auto add_member = [&item](int32_t broker_id, int64_t broker_epoch) {
    v1::IsrMember& member = *item.add_new_isr();
    member.set_broker_id(broker_id);
    member.set_broker_epoch(broker_epoch);
  };
  for (const int32_t broker_id : partition.new_isr) {
    add_member(broker_id, -1);
  }
  for (const AlterPartitionRequest::IsrMember& member : partition.new_isr_with_epochs) {
    add_member(member.broker_id, member.broker_epoch);
  }
}

}  // namespace

void Handle(const ExchangePtr<BrokerRegistrationRequest>& call) {
  const auto finish = [call](const Error& error) {
    // The response has no room for the message.
    if (!error.ok() && !call->needs_other_controller) {
      call->host.Warn(call->connection, fmt::format("broker {} cannot register: {}",
                                                    call->request.broker_id, *error.message));
    }
    error.CopyTo(call->response);
    call->Finish();
  };
  if (call->request.cluster_id != call->state.config.cluster_id) {
    return finish({ErrorReason::INCONSISTENT_CLUSTER_ID,
                   fmt::format("its cluster id is not {}", call->state.config.cluster_id)});
  }
  if (call->request.is_migrating_zk_broker) {
    return finish(
        {ErrorReason::BROKER_ID_NOT_REGISTERED, "migration from ZooKeeper is not supported"});
  }
  Submit(*call, RegistrationCommand(call->request),
         [call, finish](const absl::StatusOr<v1::RegisterBrokerResponse>& reply) {
           if (reply.ok()) {
             call->response.broker_epoch = reply->broker_epoch();
           }
           finish(call->ErrorOf(reply.status()));
         });
}

Offset AppliedEndOf(const BrokerHeartbeatRequest& request) {
  // Kafka's offset is inclusive.
  return Offset(std::clamp<int64_t>(request.current_metadata_offset, -1, INT64_MAX - 1) + 1);
}

void Handle(const ExchangePtr<BrokerHeartbeatRequest>& call) {
  const BrokerHeartbeatRequest& request = call->request;
  v1::HeartbeatRequest report;
  report.set_broker_id(request.broker_id);
  report.set_broker_epoch(request.broker_epoch);
  report.set_applied_offset(AppliedEndOf(request).value());
  report.set_want_fence(request.want_fence);
  report.set_want_shutdown(request.want_shutdown);
  for (const Uuid& dir : request.offline_log_dirs.value_or(std::vector<Uuid>())) {
    report.add_offline_log_dirs(dir.ToBytes());
  }
  if (request.cordoned_log_dirs.has_value()) {
    v1::LogDirList& cordoned = *report.mutable_cordoned_log_dirs();
    for (const Uuid& dir : *request.cordoned_log_dirs) {
      cordoned.add_ids(dir.ToBytes());
    }
  }
  call->backend.Report(call->api, std::move(report), call->Context(),
                       [call](const absl::StatusOr<controller::BrokerReportReply>& reply) {
                         AsSenderError(call->ErrorOf(reply.status())).CopyTo(call->response);
                         if (reply.ok()) {
                           const auto& heartbeat = std::get<v1::HeartbeatResponse>(*reply);
                           call->response.is_caught_up = heartbeat.is_caught_up();
                           call->response.is_fenced = heartbeat.is_fenced();
                           call->response.should_shutdown = heartbeat.should_shutdown();
                         }
                         call->Finish();
                       });
}

void Handle(const ExchangePtr<AllocateProducerIdsRequest>& call) {
  v1::AllocateProducerIdsRequest command;
  command.set_broker_id(call->request.broker_id);
  command.set_broker_epoch(call->request.broker_epoch);
  Submit(*call, std::move(command),
         [call](const absl::StatusOr<v1::AllocateProducerIdsResponse>& reply) {
           AsSenderError(call->ErrorOf(reply.status())).CopyTo(call->response);
           if (reply.ok()) {
             call->response.first_id = reply->first_producer_id();
             call->response.count = reply->count();
           }
           call->Finish();
         });
}

void Handle(const ExchangePtr<AlterPartitionRequest>& call) {
  v1::AlterPartitionRequest empty;
  empty.set_broker_id(call->request.broker_id);
  empty.set_broker_epoch(call->request.broker_epoch);
  // Half the limit, so that a command fits one batch even with 64 replicas for each partition.
  ItemBatch batch(call, std::move(empty), kMaxPartitionsPerRequest / 2);
  call->response.topics.reserve(call->request.topics.size());
  for (const AlterPartitionRequest::Topic& topic : call->request.topics) {
    auto& results =
        call->response.topics.emplace_back(AlterPartitionResponse::Topic{.id = topic.id})
            .partitions;
    results.reserve(topic.partitions.size());
    for (const AlterPartitionRequest::Partition& partition : topic.partitions) {
      auto& out = results.emplace_back(AlterPartitionResponse::Partition{.index = partition.index});
      const auto on_result = [&out](const Error& error,
                                    const v1::AlterPartitionResponse::Result& result) {
        const v1::PartitionInfo& info = result.partition();
        error.CopyTo(out);
        out.leader_id = info.leader();
        out.leader_epoch = info.leader_epoch();
        out.isr.assign(info.isr().begin(), info.isr().end());
        out.leader_recovery_state = static_cast<int8_t>(info.leader_recovery_state());
        out.partition_epoch = info.partition_epoch();
      };
      AddIsrChange(topic.id, partition, *batch.Add(on_result).add_partitions());
    }
  }
  std::move(batch).Run([call](const Error& failure) {
    if (!failure.ok()) {
      call->response = {.error_code = AsSenderError(failure).code};
    }
    call->Finish();
  });
}

void Handle(const ExchangePtr<AssignReplicasToDirsRequest>& call) {
  v1::AssignReplicasToDirsRequest empty;
  empty.set_broker_id(call->request.broker_id);
  empty.set_broker_epoch(call->request.broker_epoch);
  ItemBatch batch(call, std::move(empty), kMaxPartitionsPerRequest);
  call->response.directories.reserve(call->request.directories.size());
  for (const AssignReplicasToDirsRequest::Directory& directory : call->request.directories) {
    AssignReplicasToDirsResponse::Directory& out = call->response.directories.emplace_back();
    out.id = directory.id;
    out.topics.reserve(directory.topics.size());
    for (const AssignReplicasToDirsRequest::Topic& topic : directory.topics) {
      out.topics.push_back({.id = topic.id});
      auto& results = out.topics.back().partitions;
      results.reserve(topic.partitions.size());
      for (const AssignReplicasToDirsRequest::Partition& partition : topic.partitions) {
        results.push_back({.index = partition.index});
        v1::AssignReplicasToDirsRequest::Item& item =
            *batch.AddFor(results.back()).add_partitions();
        item.set_topic_id(topic.id.ToString());
        item.set_partition_index(partition.index);
        item.set_log_dir(directory.id.ToBytes());
      }
    }
  }
  std::move(batch).Run([call](const Error& failure) {
    if (!failure.ok()) {
      call->response = {.error_code = AsSenderError(failure).code};
    }
    call->Finish();
  });
}

}  // namespace kvorum::kafka
