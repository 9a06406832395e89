#include "server/faults/operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/controller_client.h"

namespace kvorum::faults {
namespace {

constexpr char kEntryNamespace[] = "kvorum-trouble";
// The topics of `broker check --write`, whose follower never catches up.
constexpr char kWriteCheckPrefix[] = "kvorum-check-";
constexpr char kLargePrefix[] = "large/";
// Together the entries exceed the 128 KiB limit of a stream message.
constexpr int kLargeEntryCount = 3;
constexpr size_t kLargeEntryBytes = 48 << 10;
constexpr std::chrono::seconds kCallTimeout{5};

template <typename Response>
absl::Status StatusOf(const client::Result<Response>& result) {
  return result.ok() ? absl::OkStatus() : client::ToAbslStatus(result.error());
}

}  // namespace

Operator::Operator(std::vector<std::string> endpoints)
    : client_(std::make_unique<client::ControllerClient>(
          std::make_shared<client::Endpoints>(std::move(endpoints), std::nullopt,
                                              client::MemberDiscovery::kOff),
          client::ControllerClientOptions{.timeout = kCallTimeout})) {}

Operator::~Operator() = default;

absl::StatusOr<int32_t> Operator::MakeLeader(int32_t node) {
  // Only a leader answers this read, and only one that a majority still follows.
  const std::string& endpoint = client_->endpoints()->configured()[node - 1];
  const auto read = client_->ListBrokers({}, {.endpoint = endpoint});
  if (read.ok()) {
    return read->header().leader_epoch();
  }
  v1::TransferLeadershipRequest request;
  request.set_node_id(node);
  const auto moved = client_->TransferLeadership(request);
  if (!moved.ok()) {
    return StatusOf(moved);
  }
  return moved->header().leader_epoch();
}

absl::Status Operator::Unregister(int32_t broker_id) {
  v1::UnregisterBrokerRequest request;
  request.set_broker_id(broker_id);
  const auto done = client_->UnregisterBroker(request);
  return done.ok() || done.error().reason == v1::BROKER_ID_NOT_REGISTERED ? absl::OkStatus()
                                                                          : StatusOf(done);
}

std::map<int32_t, std::string> Operator::FindIncompleteIsrs() {
  v1::DescribePartitionsRequest request;
  request.set_under_replicated(true);
  const auto found = client_->DescribePartitions(request);
  const auto brokers = client_->ListBrokers({});
  std::map<int32_t, std::string> problems;
  if (!found.ok() || !brokers.ok()) {
    return problems;
  }
  for (const v1::PartitionDescription& described : found->partitions()) {
    if (described.topic_name().starts_with(kWriteCheckPrefix)) {
      continue;
    }
    const v1::PartitionInfo& partition = described.partition();
    for (const v1::BrokerInfo& broker : brokers->brokers()) {
      const int32_t id = broker.broker_id();
      if (partition.leader() >= 0 && !broker.fenced() && !broker.in_controlled_shutdown() &&
          std::ranges::count(partition.replicas(), id) > std::ranges::count(partition.isr(), id)) {
        problems[partition.leader()] =
            fmt::format("did not return broker {} to the ISR of {}/{}", id, described.topic_name(),
                        partition.partition_index());
      }
    }
  }
  return problems;
}

absl::Status Operator::WriteSmallCommit() {
  v1::PutEntryRequest request;
  request.set_namespace_(kEntryNamespace);
  request.set_key("small");
  return StatusOf(client_->PutEntry(request));
}

absl::Status Operator::WriteLargeCommit() {
  v1::ListEntriesRequest list;
  list.set_namespace_(kEntryNamespace);
  list.set_prefix(kLargePrefix);
  list.set_keys_only(true);
  list.mutable_page()->set_page_size(kLargeEntryCount);
  const auto before = client_->ListEntries(list);
  if (!before.ok()) {
    return StatusOf(before);
  }
  v1::CommitRequest request;
  for (int i = 0; i < kLargeEntryCount; ++i) {
    v1::PutEntryRequest& put = *request.add_operations()->mutable_put_entry();
    put.set_namespace_(kEntryNamespace);
    put.set_key(fmt::format("{}{}/{}", kLargePrefix, before->header().applied().offset(), i));
    put.set_value(std::string(kLargeEntryBytes, '.'));
  }
  for (const auto& entry : before->entries()) {
    v1::DeleteEntryRequest& remove = *request.add_operations()->mutable_delete_entry();
    remove.set_namespace_(kEntryNamespace);
    remove.set_key(entry.key());
  }
  return StatusOf(client_->Commit(std::move(request)));
}

}  // namespace kvorum::faults
