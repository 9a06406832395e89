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

void AddCostliest(const HeavyHitters& earlier, const HeavyHitters& later, double seconds,
                  size_t limit, google::protobuf::RepeatedPtrField<TrafficRates>& out) {
  std::map<std::string_view, Traffic> sums;
  for (const HeavyHitters* window : {&earlier, &later}) {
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

Traffic& Traffic::operator+=(const Traffic& other) {
  calls += other.calls;
  received_bytes += other.received_bytes;
  sent_bytes += other.sent_bytes;
  work += other.work;
  return *this;
}

std::string_view TrafficPrefixOf(std::string_view key) {
  constexpr size_t kMaxPrefixBytes = 128;
  key = key.substr(0, kMaxPrefixBytes);
  const size_t first = key.find('/', 1);
  if (first == std::string_view::npos) {
    return key.substr(0, key.starts_with('/') ? 1 : 0);
  }
  const size_t second = key.find('/', first + 1);
  return key.substr(0, (second == std::string_view::npos ? first : second) + 1);
}

void HeavyHitters::Add(std::string_view name, const Traffic& traffic) {
  auto at = entries_.find(name);
  if (at == entries_.end() && entries_.size() < kCapacity) {
    at = entries_.emplace(name, Entry()).first;
  } else if (at == entries_.end()) {
    auto lowest = entries_.extract(
        std::ranges::min_element(entries_, {}, [](const auto& one) { return one.second.rank; }));
    lowest.key() = name;
    lowest.mapped().traffic = {};
    at = entries_.insert(std::move(lowest)).position;
  }
  at->second.traffic += traffic;
  at->second.rank += traffic.work;
}

void TrafficMeter::Add(TenantId tenant, const Source& source, const Traffic& traffic) {
  Sums& sums = current_.by_tenant[tenant];
  sums.total += traffic;
  sums.users.Add(source.user, traffic);
  sums.addresses.Add(source.address, traffic);
  sums.prefixes.Add(source.prefix, traffic);
}

void TrafficMeter::Advance(TimePoint now) {
  if (current_.start == kNever || now - current_.start >= kWindow) {
    previous_ = std::exchange(current_, {.start = now});
  }
}

void TrafficMeter::Describe(TimePoint now, TenantId tenant, size_t max_details,
                            v1::TenantTraffic& out) const {
  const Sums none;
  const auto sums_in = [&](const Window& window) -> const Sums& {
    const auto found = window.by_tenant.find(tenant);
    return found == window.by_tenant.end() ? none : found->second;
  };
  const Sums& earlier = sums_in(previous_);
  const Sums& later = sums_in(current_);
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
