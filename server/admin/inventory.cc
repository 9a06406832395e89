#include "server/admin/inventory.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/common/text/utf8.h"
#include "server/admin/list_page.h"
#include "server/admin/placement_json.h"
#include "server/admin/url_query.h"
#include "server/base/status_macros.h"
#include "server/commands/claims/placement_view.h"

namespace kvorum {
namespace {

constexpr size_t kMaxNameBytes = 300;
constexpr size_t kMaxUnhealthyBrokers = 10;

using TraitFilter = std::optional<PartitionTrait>;  // nullopt matches everything

absl::StatusOr<TraitFilter> ParseFilter(std::string_view name) {
  const std::pair<std::string_view, TraitFilter> filters[] = {
      {"", std::nullopt},
      {"offline", PartitionTrait::kLeaderless},
      {"under-min-isr", PartitionTrait::kUnderMinIsr},
      {"under-replicated", PartitionTrait::kUnderReplicated},
      {"reassigning", PartitionTrait::kReassigning}};
  for (const auto& [known, filter] : filters) {
    if (name == known) {
      return filter;
    }
  }
  return absl::InvalidArgumentError(
      "The parameter filter must be offline, under-min-isr, under-replicated or reassigning.");
}

// Parses a cursor of the form "TOPIC_ID:PARTITION".
absl::StatusOr<PartitionKey> ParsePartitionCursor(std::string_view text) {
  if (text.empty()) {
    return PartitionKey();
  }
  const size_t colon = text.find(':');
  const std::optional<Uuid> id = Uuid::Parse(text.substr(0, colon));
  const absl::StatusOr<int32_t> index = ParseQueryNumber("from", text.substr(colon + 1));
  if (!id.has_value() || !index.ok()) {
    return absl::InvalidArgumentError("The parameter from must be the `next` of a previous page.");
  }
  return PartitionKey{*id, *index};
}

std::vector<int32_t> IdsOf(const BrokerList& brokers) {
  std::vector<int32_t> ids;
  for (const BrokerId id : brokers) {
    ids.push_back(id.value());
  }
  return ids;
}

// An exclusive topic has no replicas, so its partitions can only be offline.
int32_t CountShown(const Topic& topic, PartitionTrait trait) {
  return topic.is_exclusive && trait != PartitionTrait::kLeaderless ? 0 : topic.count(trait);
}

JsonObject PartitionJson(const Topic& topic, const PartitionList::Entry& entry) {
  const Partition& partition = entry.partition;
  return JsonObject()
      .String("topic", *topic.name)
      .Number("partitionIndex", entry.index)
      .Number("leader", partition.leader.value())
      .Number("leaderEpoch", partition.leader_epoch)
      .Numbers("replicas", IdsOf(partition.replicas))
      .Numbers("isr", IdsOf(partition.isr))
      .Numbers("elr", IdsOf(partition.elr))
      .Numbers("adding", IdsOf(partition.adding))
      .Numbers("removing", IdsOf(partition.removing))
      .Bool("underMinIsr", HasTrait(topic, partition, PartitionTrait::kUnderMinIsr))
      .Bool("underReplicated", HasTrait(topic, partition, PartitionTrait::kUnderReplicated));
}

// Offers the partitions of `topic` from index `first`. Returns false if the page ended.
bool OfferPartitions(const Topic& topic, int32_t first, TraitFilter filter,
                     const std::string& cursor_prefix, ListPage& page,
                     const std::function<JsonObject(const Topic&, const PartitionList::Entry&)>&
                         to_json = PartitionJson) {
  if (first >= topic.partition_count() || (filter.has_value() && CountShown(topic, *filter) == 0)) {
    return true;
  }
  for (auto it = topic.partitions.From(first); it != topic.partitions.end(); ++it) {
    if (!page.Offer(
            !filter.has_value() || HasTrait(topic, it->partition, *filter),
            [&] { return to_json(topic, *it); },
            [&] { return cursor_prefix + std::to_string(it->index); })) {
      return false;
    }
  }
  return true;
}

std::string_view HostOf(const Broker& broker) {
  return broker.endpoints.empty() ? "" : CutText(broker.endpoints.front().host(), kMaxNameBytes);
}

}  // namespace

absl::Status Inventory::CheckFullAccess() const {
  if (access_ == InventoryAccess::kFull) {
    return absl::OkStatus();
  }
  return absl::NotFoundError(
      "The web UI does not list topics or reassignments when authorization is on, because it has "
      "no authentication. Use kvorumctl instead.");
}

Inventory::Result Inventory::Counts(std::string_view query) const {
  KVORUM_RETURN_IF_ERROR(UrlQuery::Parse(query, {}).status());
  ListPage unhealthy({.page_size = kMaxUnhealthyBrokers});
  for (auto it = brokers_.brokers.begin(); it != brokers_.brokers.end(); ++it) {
    const Broker& broker = *it->value;
    if (!unhealthy.Offer(
            IsUnhealthy(status_.Of(broker)), [&] { return BrokerJson(broker); },
            [&] { return std::to_string(broker.id.value()); })) {
      break;
    }
  }
  return JsonObject()
      .Object("unhealthy", unhealthy.ToJson("brokers"))
      .Number("topicCount", static_cast<int64_t>(topics_.by_id.size()))
      .Number("reassigningPartitionCount", topics_.count(PartitionTrait::kReassigning))
      .Bool("restricted", access_ != InventoryAccess::kFull)
      .Bool("listsTopics", access_ != InventoryAccess::kRestricted);
}

JsonObject Inventory::TopicJson(const Topic& topic) const {
  return JsonObject()
      .String("name", *topic.name)
      .String("topicId", topic.id.ToString())
      .Bool("exclusive", topic.is_exclusive)
      .Objects("status", StatusJson(status_.Of(topic)))
      .Number("partitionCount", topic.partition_count())
      .Number("replicationFactor", topic.replication_factor())
      .Number("minInsyncReplicas", topic.min_insync_replicas)
      .Number("leaderlessPartitionCount", topic.count(PartitionTrait::kLeaderless))
      .Number("underMinIsrPartitionCount", CountShown(topic, PartitionTrait::kUnderMinIsr))
      .Number("underReplicatedPartitionCount", CountShown(topic, PartitionTrait::kUnderReplicated))
      .Number("reassigningPartitionCount", topic.count(PartitionTrait::kReassigning));
}

Inventory::Result Inventory::ListTopics(std::string_view query) const {
  KVORUM_RETURN_IF_ERROR(access_ == InventoryAccess::kOwners ? absl::OkStatus()
                                                             : CheckFullAccess());
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"search", "filter", "broker", "sort", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const std::string_view sort,
                          parameters.Choice("sort", {"partitions", "replication"}));
  KVORUM_ASSIGN_OR_RETURN(const TraitFilter filter, ParseFilter(parameters.Text("filter")));
  KVORUM_ASSIGN_OR_RETURN(const int32_t broker, parameters.Number("broker", -1));
  const NameSearch search(parameters.Text("search"));
  ListPage page(limits_, /*is_ranked=*/!sort.empty());
  for (auto it = topics_.by_name.lower_bound(parameters.Text("from")); it != topics_.by_name.end();
       ++it) {
    const Uuid& id = it->value.id;
    if (access_ == InventoryAccess::kOwners && !topics_.exclusive.Contains(id)) {
      continue;  // it is not offered to the page, whose cursor would reveal its name
    }
    const Topic& topic = *topics_.Find(id);
    const bool matches = (search.Matches(it->key) || search.Matches(status_.Of(topic))) &&
                         (!filter.has_value() || CountShown(topic, *filter) > 0) &&
                         (broker < 0 || topics_.hosted.Contains(HostedTopic{BrokerId(broker), id}));
    if (!page.Offer(
            matches, [&] { return TopicJson(topic); }, [&] { return std::string(it->key); },
            sort == "partitions" ? topic.partition_count() : topic.replication_factor())) {
      break;
    }
  }
  return page.ToJson("topics");
}

Inventory::Result Inventory::DescribeTopic(std::string_view query) const {
  KVORUM_RETURN_IF_ERROR(access_ == InventoryAccess::kOwners ? absl::OkStatus()
                                                             : CheckFullAccess());
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"name", "filter", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const TraitFilter filter, ParseFilter(parameters.Text("filter")));
  KVORUM_ASSIGN_OR_RETURN(const int32_t first, parameters.Number("from", 0));
  if (parameters.Text("name").empty()) {
    return absl::InvalidArgumentError("The parameter name is required.");
  }
  const Topic* topic = topics_.Find(parameters.Text("name"));
  if (access_ == InventoryAccess::kOwners && (topic == nullptr || !topic->is_exclusive)) {
    return absl::NotFoundError("There is no exclusive topic of this name.");
  }
  if (topic == nullptr) {
    return absl::NotFoundError("This topic does not exist.");
  }
  ListPage page(limits_);
  OfferPartitions(*topic, first, filter, "", page, [this](const Topic& of, const auto& entry) {
    JsonObject row = PartitionJson(of, entry);
    if (of.is_exclusive) {
      AddOwner(DescribeOwner(image_, nodes_, of, entry.index), row);
    }
    return row;
  });
  JsonObject json = TopicJson(*topic);
  if (topic->is_exclusive) {
    AddPlacement(DescribePlacement(image_, nodes_, *topic), access_ == InventoryAccess::kFull,
                 json);
  }
  return page.ToJson("partitions", std::move(json));
}

Inventory::Result Inventory::ListReassignments(std::string_view query) const {
  KVORUM_RETURN_IF_ERROR(CheckFullAccess());
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters, UrlQuery::Parse(query, {"from"}));
  KVORUM_ASSIGN_OR_RETURN(const PartitionKey from, ParsePartitionCursor(parameters.Text("from")));
  const auto& reassigning = topics_.With(PartitionTrait::kReassigning);
  ListPage page(limits_);
  for (auto it = reassigning.lower_bound(from.topic_id); it != reassigning.end(); ++it) {
    if (!OfferPartitions(*topics_.Find(it->key), it->key == from.topic_id ? from.index : 0,
                         PartitionTrait::kReassigning, it->key.ToString() + ":", page)) {
      break;
    }
  }
  return page.ToJson("partitions");
}

JsonObject Inventory::BrokerJson(const Broker& broker) const {
  const BrokerLoad load = topics_.LoadOf(broker.id);
  JsonObject json;
  json.Number("brokerId", broker.id.value())
      .String("state", v1::GetOverviewResponse::Broker::State_Name(status_.StateOf(broker)))
      .Objects("status", StatusJson(status_.Of(broker)))
      .String("host", HostOf(broker))
      .Number("replicaCount", load.replicas)
      .Number("inSyncCount", load.in_sync);
  if (access_ == InventoryAccess::kFull) {
    json.Number("leaderCount", load.leaders).String("rack", CutText(broker.rack, kMaxNameBytes));
  }
  if (access_ != InventoryAccess::kRestricted && !broker.name.empty()) {
    json.String("name", broker.name);
  }
  return json;
}

double Inventory::BrokerScore(const Broker& broker, std::string_view sort) const {
  const BrokerLoad load = topics_.LoadOf(broker.id);
  if (sort == "replicas") {
    return load.replicas;
  }
  return sort == "out-of-sync" ? load.replicas - load.in_sync
                               : static_cast<double>(status_.LagOf(broker));
}

Inventory::Result Inventory::ListBrokers(std::string_view query) const {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"search", "sort", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const std::string_view sort,
                          parameters.Choice("sort", {"name", "lag", "replicas", "out-of-sync"}));
  KVORUM_ASSIGN_OR_RETURN(const int32_t first, parameters.Number("from", 0));
  const NameSearch search(parameters.Text("search"));
  ListPage page(limits_, /*is_ranked=*/!sort.empty());
  for (auto it = brokers_.brokers.lower_bound(BrokerId(first)); it != brokers_.brokers.end();
       ++it) {
    const Broker& broker = *it->value;
    const auto id = [&] { return std::to_string(broker.id.value()); };
    const std::string_view name =
        access_ == InventoryAccess::kRestricted ? std::string_view() : broker.name;
    const bool matches = search.Matches(id()) || search.Matches(HostOf(broker)) ||
                         search.Matches(name) || search.Matches(status_.Of(broker)) ||
                         search.Matches(status_.ReportOf(broker).last_rejection()) ||
                         (access_ == InventoryAccess::kFull && search.Matches(broker.rack));
    const auto row = [&] { return BrokerJson(broker); };
    const bool has_room = sort == "name"
                              ? page.Offer(matches, row, id, /*score=*/name.empty() ? 0 : 1, name)
                              : page.Offer(matches, row, id, BrokerScore(broker, sort));
    if (!has_room) {
      break;
    }
  }
  return page.ToJson("brokers");
}

Inventory::Result Inventory::DescribeBroker(std::string_view query) const {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters, UrlQuery::Parse(query, {"id"}));
  KVORUM_ASSIGN_OR_RETURN(const int32_t id, ParseQueryNumber("id", parameters.Text("id")));
  const Broker* broker = brokers_.Find(BrokerId(id));
  if (broker == nullptr) {
    return absl::NotFoundError("This broker is not registered.");
  }
  JsonObject json = BrokerJson(*broker);
  if (access_ != InventoryAccess::kFull) {
    return json;
  }
  std::vector<JsonObject> endpoints;
  endpoints.reserve(broker->endpoints.size());
  for (const v1::Endpoint& endpoint : broker->endpoints) {
    endpoints.push_back(JsonObject()
                            .String("name", CutText(endpoint.name(), kMaxNameBytes))
                            .String("host", CutText(endpoint.host(), kMaxNameBytes))
                            .Number("port", endpoint.port()));
  }
  return json.Number("brokerEpoch", broker->epoch.value())
      .Number("logDirCount", static_cast<int64_t>(broker->log_dirs.size()))
      .Number("offlineLogDirCount", static_cast<int64_t>(broker->offline_log_dirs.size()))
      .Objects("endpoints", endpoints);
}

}  // namespace kvorum
