#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "server/commands/topics/topics_commands.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/front/item_batch.h"

namespace kvorum::kafka {
namespace {

// Each partition is an item of its own, and a command has at most this many items.
constexpr size_t kElectionsPerCommand = kMaxTopicsPerRequest;
// Half the limit, so that a command fits one batch even with 64 replicas for each partition.
constexpr size_t kReassignmentsPerCommand = kMaxPartitionsPerRequest / 2;

// Returns the partitions in which an election of this type could change the leader.
std::vector<TopicPartitions> PartitionsToElect(const TopicsImage& topics, v1::ElectionType type) {
  std::vector<TopicPartitions> found;
  for (const auto& [id, topic] : topics.by_id) {
    found.push_back({.name = *topic.name});
    for (const auto& [index, partition] : topic.partitions) {
      if (type == v1::ELECTION_TYPE_PREFERRED ? partition.leader != partition.replicas.front()
                                              : partition.leader == kNoLeader) {
        found.back().partitions.push_back(index);
      }
    }
  }
  return found;
}

void Elect(const ExchangePtr<ElectLeadersRequest>& call, v1::ElectionType type,
           const std::vector<TopicPartitions>& topics) {
  auto empty = AdminCommand<v1::ElectLeadersRequest>(*call);
  empty.set_election_type(type);
  ItemBatch batch(call, std::move(empty), kElectionsPerCommand);
  call->response.topics.reserve(topics.size());
  for (const TopicPartitions& topic : topics) {
    auto& results = call->response.topics.emplace_back(TopicErrors{.name = topic.name}).partitions;
    const std::set<int32_t> indexes(topic.partitions.begin(), topic.partitions.end());
    results.reserve(indexes.size());
    for (const int32_t index : indexes) {
      auto& item = *batch.AddFor(results.emplace_back(PartitionError{.index = index})).add_topics();
      item.mutable_topic()->set_name(topic.name);
      item.add_partition_indexes(index);
    }
  }
  std::move(batch).Run([call](const Error& failure) {
    failure.CopyTo(call->response);
    // An election for all partitions reports only those that needed one.
    for (TopicErrors& topic : call->response.topics) {
      std::erase_if(topic.partitions, [&call](const PartitionError& partition) {
        return !call->request.topics.has_value() &&
               partition.error_code == GetErrorInfo(ErrorReason::ELECTION_NOT_NEEDED).kafka_code;
      });
    }
    call->Finish();
  });
}

std::vector<int32_t> IdsOf(const BrokerList& brokers) {
  std::vector<int32_t> ids;
  for (const BrokerId broker : brokers) {
    ids.push_back(broker.value());
  }
  return ids;
}

// Lists the reassigning partitions of `topic` that are in `wanted`, or all if that is null.
void ListReassigning(const Topic& topic, const std::set<int32_t>* wanted,
                     ListPartitionReassignmentsResponse& response) {
  if (topic.count(PartitionTrait::kReassigning) == 0) {
    return;
  }
  ListPartitionReassignmentsResponse::Topic out{.name = *topic.name};
  for (const auto& [index, partition] : topic.partitions) {
    if (partition.is_reassigning() && (wanted == nullptr || wanted->contains(index))) {
      out.partitions.push_back(
          {index, IdsOf(partition.replicas), IdsOf(partition.adding), IdsOf(partition.removing)});
    }
  }
  if (!out.partitions.empty()) {
    response.topics.push_back(std::move(out));
  }
}

void ListReassignments(const TopicsImage& topics, const ListPartitionReassignmentsRequest& request,
                       ListPartitionReassignmentsResponse& response) {
  if (!request.topics.has_value()) {
    for (const auto& [id, nothing] : topics.With(PartitionTrait::kReassigning)) {
      ListReassigning(*topics.Find(id), nullptr, response);
    }
    return;
  }
  std::map<std::string_view, std::set<int32_t>> wanted;
  for (const TopicPartitions& topic : *request.topics) {
    wanted[topic.name].insert(topic.partitions.begin(), topic.partitions.end());
  }
  for (const auto& [name, indexes] : wanted) {
    if (const Topic* topic = topics.Find(name)) {
      ListReassigning(*topic, &indexes, response);
    }
  }
}

}  // namespace

void Handle(const ExchangePtr<ElectLeadersRequest>& call) {
  const int8_t number = call->request.election_type;
  // Kvorum's numbers are one higher. The command refuses an unknown one.
  const auto type = static_cast<v1::ElectionType>(number + 1);
  if (call->request.topics.has_value()) {
    Elect(call, type, *call->request.topics);
    return;
  }
  call->backend.ReadImage(call->api, [call, type](const absl::StatusOr<ImagePtr>& image) {
    if (image.ok()) {
      Elect(call, type, PartitionsToElect((*image)->topics(), type));
    } else {
      call->ErrorOf(image.status()).CopyTo(call->response);
      call->Finish();
    }
  });
}

void Handle(const ExchangePtr<AlterPartitionReassignmentsRequest>& call) {
  auto empty = AdminCommand<v1::AlterPartitionReassignmentsRequest>(*call);
  empty.set_allow_replication_factor_change(call->request.allow_replication_factor_change);
  call->response.allow_replication_factor_change = call->request.allow_replication_factor_change;
  ItemBatch batch(call, std::move(empty), kReassignmentsPerCommand);
  call->response.topics.reserve(call->request.topics.size());
  for (const AlterPartitionReassignmentsRequest::Topic& topic : call->request.topics) {
    auto& results = call->response.topics.emplace_back(TopicErrors{.name = topic.name}).partitions;
    results.reserve(topic.partitions.size());
    for (const AlterPartitionReassignmentsRequest::Partition& partition : topic.partitions) {
      auto& item = *batch.AddFor(results.emplace_back(PartitionError{.index = partition.index}))
                        .add_partitions();
      item.mutable_topic()->set_name(topic.name);
      item.set_partition_index(partition.index);
      item.set_cancel(!partition.replicas.has_value());
      if (partition.replicas.has_value()) {
        item.mutable_replicas()->Assign(partition.replicas->begin(), partition.replicas->end());
      }
    }
  }
  std::move(batch).Run([call](const Error& failure) {
    failure.CopyTo(call->response);
    call->Finish();
  });
}

void Handle(const ExchangePtr<ListPartitionReassignmentsRequest>& call) {
  call->backend.ReadImage(call->api, [call](const absl::StatusOr<ImagePtr>& image) {
    call->ErrorOf(image.status()).CopyTo(call->response);
    if (image.ok()) {
      ListReassignments((*image)->topics(), call->request, call->response);
    }
    call->Finish();
  });
}

}  // namespace kvorum::kafka
