#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/admin/json_object.h"
#include "server/admin/row_status.h"
#include "server/metadata/brokers/brokers_image.h"
#include "server/metadata/topics/topics_image.h"
#include "server/shards/node_reports.h"

namespace kvorum {

// The web UI has no authentication. If authorization is on, it must therefore not let its viewers
// enumerate topics or read a broker's rack and listeners. kOwners is the same, except that it shows
// exclusive topics and the names of nodes.
enum class InventoryAccess : uint8_t { kFull, kRestricted, kOwners };

struct InventoryLimits {
  size_t page_size = 50;
  size_t max_examined = 100'000;  // topics, partitions or brokers per request
};

// Answers the web UI's queries about topics, brokers and reassignments from one immutable image and
// the cluster's overview, which it borrows. Any thread may use it.
//
// Each method takes a URL query string. A list ends when its page is full or when it has examined
// `max_examined` items. If items remain, the response has a cursor `next`, which the following
// request passes as `from`. The errors are InvalidArgument and NotFound.
class Inventory {
 public:
  using Result = absl::StatusOr<JsonObject>;

  Inventory(const MetadataImage& image, const v1::GetOverviewResponse& overview,
            shards::NodeReports nodes, InventoryAccess access, InventoryLimits limits = {})
      : image_(image),
        topics_(image.topics()),
        brokers_(image.brokers()),
        status_(image, overview),
        nodes_(std::move(nodes)),
        access_(access),
        limits_(limits) {}

  // Returns the counts that /api/overview does not have, and the first unhealthy brokers.
  Result Counts(std::string_view query) const;
  // Lists topics, by default by name. The parameters are search, filter, broker, sort and from.
  Result ListTopics(std::string_view query) const;
  // Describes a topic and lists its partitions. The parameters are name, filter and from.
  Result DescribeTopic(std::string_view query) const;
  // Lists the partitions that are being reassigned, by topic id. The parameter is from.
  Result ListReassignments(std::string_view query) const;
  // Lists brokers, by default by id. The parameters are search, sort and from.
  Result ListBrokers(std::string_view query) const;
  // Describes a broker. The parameter is id.
  Result DescribeBroker(std::string_view query) const;

 private:
  absl::Status CheckFullAccess() const;
  JsonObject TopicJson(const Topic& topic) const;
  JsonObject BrokerJson(const Broker& broker) const;
  double BrokerScore(const Broker& broker, std::string_view sort) const;

  const MetadataImage& image_;
  const TopicsImage& topics_;
  const BrokersImage& brokers_;
  const RowStatus status_;
  const shards::NodeReports nodes_;
  const InventoryAccess access_;
  const InventoryLimits limits_;
};

}  // namespace kvorum
