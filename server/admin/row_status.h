#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kvorum/v1/overview.pb.h"
#include "server/admin/json_object.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Decides the state that the web UI gives each broker. It borrows the image.
class BrokerStates {
 public:
  using State = v1::GetOverviewResponse::Broker::State;

  explicit BrokerStates(const MetadataImage& image);

  // A drained broker counts as fenced only while an offline partition has a replica on it.
  State Of(const Broker& broker) const;

 private:
  const MetadataImage& image_;
  std::set<BrokerId> missed_;  // with a replica of an offline partition; empty if none is drained
};

// One condition of a broker, a topic or a tenant, such as "3 offline".
struct StatusLabel {
  enum class Level : uint8_t { kNormal, kInfo, kWarning, kCritical };

  std::string text;
  Level level = Level::kNormal;
  int64_t count = 0;  // of the affected partitions; 0 if the label has no number
};

using StatusLabels = std::vector<StatusLabel>;

// Returns true if a label is a warning or is critical.
bool IsUnhealthy(const StatusLabels& labels);
std::vector<JsonObject> StatusJson(const StatusLabels& labels);

// Computes the status of the web UI's rows. It combines an image with the leader's findings, from
// which the health report is made too. It borrows both, and any thread may use it.
class RowStatus {
 public:
  RowStatus(const MetadataImage& image, const v1::GetOverviewResponse& overview);

  StatusLabels Of(const Broker& broker) const;
  StatusLabels Of(const Topic& topic) const;
  StatusLabels Of(const tenants::Tenant& tenant) const;

  BrokerStates::State StateOf(const Broker& broker) const { return states_.Of(broker); }
  // Returns the overview's line about a broker, or an empty one if there is none.
  const v1::GetOverviewResponse::Broker& ReportOf(const Broker& broker) const;
  // Returns the number of records that a broker has not applied, or -1 if that is unknown.
  int64_t LagOf(const Broker& broker) const;

 private:
  void AddServiceLabels(const Topic& topic, StatusLabels& labels) const;

  const MetadataImage& image_;
  const v1::GetOverviewResponse& overview_;
  const v1::DataPlaneStatus& findings_;
  const BrokerStates states_;
  std::map<std::string_view, const v1::DataPlaneStatus::Service*> services_;  // by topic
  std::map<int32_t, const v1::GetOverviewResponse::Broker*> reports_;         // by id
};

}  // namespace kvorum
