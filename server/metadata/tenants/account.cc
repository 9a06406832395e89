#include "server/metadata/tenants/account.h"

#include <algorithm>
#include <utility>

namespace kvorum::tenants {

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

void Account::Charge(const Source& source, const Traffic& traffic) {
  total += traffic;
  users.Add(source.user, traffic);
  addresses.Add(source.address, traffic);
  prefixes.Add(source.prefix, traffic);
}

Account& Account::operator+=(const Account& other) {
  total += other.total;
  for (const auto list : {&Account::users, &Account::addresses, &Account::prefixes}) {
    for (const auto& [name, entry] : (other.*list).entries()) {
      (this->*list).Add(name, entry.traffic);
    }
  }
  return *this;
}

}  // namespace kvorum::tenants
