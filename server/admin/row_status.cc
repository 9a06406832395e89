#include "server/admin/row_status.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/tenant_url.h"
#include "server/observability/shown_broker_state.h"

namespace kvorum {
namespace {

using enum StatusLabel::Level;
using TenantProblem = v1::DataPlaneStatus::TenantProblem;

// The health report and the alerts use the same threshold.
constexpr int64_t kFillingPercent = 80;

void AddLabelIf(bool holds, std::string text, StatusLabel::Level level, StatusLabels& labels) {
  if (holds) {
    labels.push_back({.text = std::move(text), .level = level});
  }
}

void AddCountedLabel(int64_t count, std::string text, StatusLabel::Level level,
                     StatusLabels& labels) {
  if (count > 0) {
    labels.push_back({.text = std::move(text), .level = level, .count = count});
  }
}

// Turns an enum's name such as CAUSE_SHARED_PORT into "shared port".
std::string WordsOfEnum(const std::string& name, const std::string& prefix) {
  return absl::AsciiStrToLower(absl::StrReplaceAll(name, {{prefix, ""}, {"_", " "}}));
}

StatusLabel LabelOfState(BrokerStates::State state) {
  switch (state) {
    case ShownBroker::STATE_FENCED:
      return {.text = "fenced", .level = kCritical};
    case ShownBroker::STATE_STOPPING:
      return {.text = "shutting-down", .level = kInfo};
    default:
      return {.text = WordsOfEnum(std::string(ShownBroker::State_Name(state)), "STATE_")};
  }
}

// The leader names only ten tenants for each cause, so these labels are computed from the image.
void AddTenantLimitLabels(const tenants::Tenant& tenant, StatusLabels& labels) {
  const v1::TenantRecord& settings = *tenant.settings;
  const auto leases = static_cast<int64_t>(tenant.keyspace.leases().size());
  if (100 * tenant.keyspace.bytes() >= kFillingPercent * settings.max_bytes()) {
    labels.push_back(tenant.is_full() ? StatusLabel{.text = "full", .level = kCritical}
                                      : StatusLabel{.text = "filling", .level = kWarning});
  }
  if (100 * leases >= kFillingPercent * settings.max_leases()) {
    labels.push_back(leases >= settings.max_leases()
                         ? StatusLabel{.text = "no leases left", .level = kCritical}
                         : StatusLabel{.text = "few leases left", .level = kWarning});
  }
}

void AddTenantProblemLabel(TenantProblem::Cause cause, StatusLabels& labels) {
  constexpr std::array kFromImage = {TenantProblem::CAUSE_IMPORT, TenantProblem::CAUSE_FULL,
                                     TenantProblem::CAUSE_KEYS, TenantProblem::CAUSE_LEASES,
                                     TenantProblem::CAUSE_FROZEN};
  AddLabelIf(!std::ranges::contains(kFromImage, cause) && TenantProblem::Cause_IsValid(cause),
             cause == TenantProblem::CAUSE_HISTORY
                 ? "short history"
                 : WordsOfEnum(std::string(TenantProblem::Cause_Name(cause)), "CAUSE_"),
             kWarning, labels);
}

}  // namespace

BrokerStates::BrokerStates(const MetadataImage& image) : image_(image) {
  bool is_any_drained_and_down = false;
  for (const auto& [id, broker] : image.brokers().brokers) {
    is_any_drained_and_down |= broker->is_drained && broker->is_fenced;
  }
  if (!is_any_drained_and_down) {
    return;
  }
  for (const auto& entry : image.topics().With(PartitionTrait::kLeaderless)) {
    const Topic& topic = *image.topics().Find(entry.key);
    for (auto it = topic.partitions.begin(); !topic.is_exclusive && it != topic.partitions.end();
         ++it) {
      if (HasTrait(topic, it->partition, PartitionTrait::kLeaderless)) {
        missed_.insert(it->partition.replicas.begin(), it->partition.replicas.end());
      }
    }
  }
}

BrokerStates::State BrokerStates::Of(const Broker& broker) const {
  return broker.is_fenced && missed_.contains(broker.id) ? ShownBroker::STATE_FENCED
                                                         : ShownStateOf(image_, broker);
}

bool IsUnhealthy(const StatusLabels& labels) {
  return std::ranges::any_of(labels, [](const auto& label) { return label.level >= kWarning; });
}

std::vector<JsonObject> StatusJson(const StatusLabels& labels) {
  constexpr auto kLevels =
      std::to_array<std::string_view>({"normal", "info", "warning", "critical"});
  std::vector<JsonObject> rows;
  for (const StatusLabel& label : labels) {
    rows.emplace_back()
        .String("text", label.text)
        .String("level", kLevels.at(static_cast<size_t>(label.level)))
        .Number("count", label.count);
  }
  return rows;
}

RowStatus::RowStatus(const MetadataImage& image, const v1::GetOverviewResponse& overview)
    : image_(image),
      overview_(overview),
      findings_(overview.quorum().data_plane()),
      states_(image) {
  for (const v1::DataPlaneStatus::Service& service : findings_.services()) {
    services_[service.topic()] = &service;
  }
  for (const ShownBroker& report : overview.brokers()) {
    reports_[report.broker_id()] = &report;
  }
}

const ShownBroker& RowStatus::ReportOf(const Broker& broker) const {
  const auto found = reports_.find(broker.id.value());
  return found == reports_.end() ? ShownBroker::default_instance() : *found->second;
}

int64_t RowStatus::LagOf(const Broker& broker) const {
  const ShownBroker& report = ReportOf(broker);
  return report.has_applied_offset()
             ? std::max<int64_t>(0, overview_.end_offset() - report.applied_offset())
             : -1;
}

StatusLabels RowStatus::Of(const Broker& broker) const {
  const int32_t id = broker.id.value();
  const BrokerStates::State state = StateOf(broker);
  StatusLabels labels = {LabelOfState(state)};
  AddLabelIf(broker.is_drained && state != ShownBroker::STATE_DRAINED, "drained", kNormal, labels);
  AddLabelIf(broker.is_fenced && state == ShownBroker::STATE_DRAINED, "stopped", kInfo, labels);
  const auto add_if_in = [&](const auto& ids, std::string text) {
    AddLabelIf(std::ranges::contains(ids, id), std::move(text), kWarning, labels);
  };
  add_if_in(findings_.lagging_brokers(), "lagging");
  add_if_in(findings_.stalled_brokers(), "stalled");
  add_if_in(findings_.rejecting_brokers(), "rejecting");
  add_if_in(findings_.long_lease_brokers(), "lease too long");
  AddLabelIf(std::ranges::contains(findings_.refused_brokers(), id,
                                   &v1::DataPlaneStatus::RefusedBroker::broker_id),
             "refused", kWarning, labels);
  return labels;
}

void RowStatus::AddServiceLabels(const Topic& topic, StatusLabels& labels) const {
  AddLabelIf(!overview_.quorum().has_data_plane(), "unknown", kInfo, labels);
  const auto found = services_.find(*topic.name);
  if (found == services_.end()) {
    return;
  }
  const v1::DataPlaneStatus::Service& service = *found->second;
  const int32_t parked = service.parked_by_controller().count();
  AddCountedLabel(service.unserved_count() - service.unassigned().count() - parked, "not served",
                  kCritical, labels);
  AddCountedLabel(parked + service.parked_by_operator().count(), "parked",
                  parked > 0 ? kCritical : kWarning, labels);
  AddCountedLabel(service.oversized().count(), "too busy", kWarning, labels);
  AddCountedLabel(service.without_standby().count(), "without standby", kWarning, labels);
  AddLabelIf(!service.probation_nodes().empty(), "nodes crashing", kWarning, labels);
  AddLabelIf(!service.wildcard_nodes().empty(), "wildcard address", kWarning, labels);
  AddLabelIf(service.awaits_move_budget(), "uneven", kWarning, labels);
  AddLabelIf(std::ranges::contains(findings_.declined_partitions(), service.topic(),
                                   &v1::DataPlaneStatus::DeclinedPartitions::topic),
             "declined", kWarning, labels);
}

StatusLabels RowStatus::Of(const Topic& topic) const {
  StatusLabels labels;
  AddCountedLabel(topic.count(PartitionTrait::kLeaderless), "offline", kCritical, labels);
  if (topic.is_exclusive) {
    AddServiceLabels(topic, labels);
  } else {
    AddCountedLabel(topic.count(PartitionTrait::kUnderMinIsr), "below min ISR", kCritical, labels);
    AddCountedLabel(topic.count(PartitionTrait::kUnderReplicated), "under-replicated", kWarning,
                    labels);
  }
  AddCountedLabel(topic.count(PartitionTrait::kReassigning), "reassigning", kInfo, labels);
  AddLabelIf(labels.empty(), "healthy", kNormal, labels);
  return labels;
}

StatusLabels RowStatus::Of(const tenants::Tenant& tenant) const {
  const v1::TenantRecord& settings = *tenant.settings;
  StatusLabels labels;
  if (settings.state() != v1::TENANT_STATE_SERVING) {
    labels.push_back(
        {.text = WordsOfEnum(std::string(v1::TenantState_Name(settings.state())), "TENANT_STATE_"),
         .level = kCritical});
  } else if (!overview_.has_quorum()) {
    labels.push_back({.text = "unknown", .level = kInfo});
  } else if (!tenant.IsReady(overview_.quorum().header().committed().generation())) {
    labels.push_back({.text = "not resumed", .level = kCritical});
  }
  AddLabelIf(settings.is_frozen(), "frozen", kWarning, labels);
  AddLabelIf(tenants::FirstUrlOfTenant(image_.tenants(), settings).empty(), "no etcd listener",
             kWarning, labels);
  AddLabelIf(labels.empty(), "serving", kNormal, labels);
  AddTenantLimitLabels(tenant, labels);
  for (const TenantProblem& problem : findings_.tenant_problems()) {
    if (problem.name() == settings.name()) {
      AddTenantProblemLabel(problem.cause(), labels);
    }
  }
  return labels;
}

}  // namespace kvorum
