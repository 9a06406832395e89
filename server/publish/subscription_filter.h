#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/ids.h"
#include "server/base/uuid.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/name_set.h"

namespace kvorum::publish {

// The kind of SCRAM credentials and of configs that may be secrets.
inline constexpr std::string_view kSecretsKind = "user_scram_credential";

// What kind of thing `record` is about: "broker", "topic", "partition", "entry" and so on; records
// that make, change and remove one are of one kind. Empty: nothing that anybody wants to see.
std::string_view KindOf(const v1::MetadataRecord& record);

// The topic that `record` belongs to; nullopt: none.
std::optional<Uuid> TopicOf(const v1::MetadataRecord& record);
// The name of the topic whose config `record` sets or removes; nullopt: no topic's.
std::optional<std::string_view> ConfiguredTopicOf(const v1::MetadataRecord& record);
// The partition, of that topic; nullopt: the topic as a whole, or none.
std::optional<int32_t> PartitionOf(const v1::MetadataRecord& record);

// What a subscriber asked to see, checked and in a canonical form. Immutable; any thread.
class SubscriptionFilter {
 public:
  // Null if the request asks for everything. INVALID_REQUEST for what is malformed, of no known
  // kind or over a limit.
  static absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> Parse(
      const v1::SubscribeRequest& request);

  // Every kind that a filter can name.
  static const std::set<std::string>& AllKinds();

  // Equal for equal filters, on every node; never 0.
  uint64_t id() const { return id_; }
  // 0 for none: a subscription to everything.
  static uint64_t IdOf(const SubscriptionFilter* filter) {
    return filter == nullptr ? 0 : filter->id();
  }
  bool is_by_host() const { return host_.has_value(); }
  bool is_of_node() const { return is_of_node_; }  // the host is an ephemeral node
  bool is_of_entries() const { return kinds_.size() == 1 && kinds_.contains("entry"); }
  bool is_by_topic() const { return !topic_names_.empty() || !ids_.empty(); }
  const std::optional<BrokerId>& host() const { return host_; }
  const NameSet& topic_names() const { return topic_names_; }
  const std::set<Uuid>& topic_ids() const { return ids_; }
  // The entries as "namespace/key". An empty set selects all of them.
  const NameSet& entry_names() const { return entry_names_; }
  // Returns an estimate of the memory for this filter, including its part of a FilterIndex.
  size_t MemoryBytes() const;

  bool WantsKind(std::string_view kind) const { return kinds_.empty() || kinds_.contains(kind); }
  // By all that the record itself tells: its kind, and the name of an entry. A removed topic takes
  // its partitions and configs along.
  bool WantsRecord(const v1::MetadataRecord& record) const;
  // Topics, or something that goes with them.
  bool WantsKindsOfTopics() const;
  // By name, prefix or id; not by host.
  bool WantsTopic(const Topic& topic) const;
  // The same for a topic of which only the id or the name may be known. Returns nullopt if the
  // result depends on the missing one.
  std::optional<bool> MatchesTopic(const std::optional<Uuid>& id,
                                   std::optional<std::string_view> name) const;
  // By host too, where the filter is by host. False for null.
  bool HasInScope(const MetadataImage& image, const Topic* topic) const;
  // True if a partition with `replicas` is there, and on the host if the filter has one.
  bool Hosts(const BrokerList& replicas) const {
    return host_.has_value() ? Contains(replicas, *host_) : !replicas.empty();
  }

  friend bool operator==(const SubscriptionFilter&, const SubscriptionFilter&) = default;

 private:
  SubscriptionFilter() = default;

  // Each appends its part of the text that the id is computed from.
  absl::Status ParseTopics(const v1::SubscribeFilter& wire, std::string& canonical);
  absl::Status ParseEntryRanges(const v1::SubscribeFilter& wire, std::string& canonical);

  uint64_t id_ = 0;
  std::set<std::string, std::less<>> kinds_;  // empty: all
  NameSet topic_names_;
  std::set<Uuid> ids_;
  std::optional<BrokerId> host_;
  bool is_of_node_ = false;
  NameSet entry_names_;
};

}  // namespace kvorum::publish
