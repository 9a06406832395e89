#include "server/etcd/front/traffic_meter.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace kvorum::etcd {
namespace {

using TrafficRates = v1::TenantTraffic::Rates;

void SetRates(const Traffic& traffic, double seconds, TrafficRates& rates) {
  rates.set_calls(static_cast<double>(traffic.calls) / seconds);
  rates.set_received_bytes(static_cast<double>(traffic.received_bytes) / seconds);
  rates.set_sent_bytes(static_cast<double>(traffic.sent_bytes) / seconds);
  rates.set_work(static_cast<double>(traffic.work.units()) / seconds);
}

void AddCostliest(const tenants::HeavyHitters& earlier, const tenants::HeavyHitters& later,
                  double seconds, size_t limit,
                  google::protobuf::RepeatedPtrField<TrafficRates>& out) {
  std::map<std::string_view, Traffic> sums;
  for (const tenants::HeavyHitters* window : {&earlier, &later}) {
    for (const auto& [name, entry] : window->entries()) {
      sums[name] += entry.traffic;
    }
  }
  std::vector<std::pair<std::string_view, Traffic>> sorted(sums.begin(), sums.end());
  std::ranges::stable_sort(sorted, std::greater(), [](const auto& one) { return one.second.work; });
  sorted.resize(std::min(sorted.size(), limit));
  for (const auto& [name, traffic] : sorted) {
    TrafficRates& rates = *out.Add();
    rates.set_name(std::string(name));
    SetRates(traffic, seconds, rates);
  }
}

}  // namespace

void TrafficMeter::Advance(TimePoint now) {
  if (current_.start == kNever || now - current_.start >= kWindow) {
    previous_ = std::exchange(current_, {.start = now});
  }
}

void TrafficMeter::Describe(TimePoint now, TenantId tenant, size_t max_details,
                            v1::TenantTraffic& out) const {
  const tenants::Account none;
  const auto sums_in = [&](const Window& window) -> const tenants::Account& {
    const auto found = window.by_tenant.find(tenant);
    return found == window.by_tenant.end() ? none : found->second;
  };
  const tenants::Account& earlier = sums_in(previous_);
  const tenants::Account& later = sums_in(current_);
  const Duration span = now - std::min({now, previous_.start, current_.start});
  const double seconds = std::max(std::chrono::duration<double>(span).count(), 1.0);
  Traffic total = earlier.total;
  SetRates(total += later.total, seconds, *out.mutable_total());
  if (max_details > 0) {
    AddCostliest(earlier.users, later.users, seconds, max_details, *out.mutable_users());
    AddCostliest(earlier.addresses, later.addresses, seconds, max_details,
                 *out.mutable_addresses());
    AddCostliest(earlier.prefixes, later.prefixes, seconds, max_details, *out.mutable_prefixes());
  }
}

}  // namespace kvorum::etcd
