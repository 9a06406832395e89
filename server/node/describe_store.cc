#include "server/node/describe_store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/commands/entries/entry_limits.h"
#include "server/metadata/limits.h"

namespace kvorum {
namespace {

constexpr int64_t kWarningPercent = 80;
constexpr size_t kMaxListed = 10;

int64_t PercentUsed(const EntryUsage& used, const EntryUsage& limits) {
  return std::max(used.count * 100 / limits.count, used.bytes * 100 / limits.bytes);
}

template <typename Filling>
void AddFullest(std::vector<Filling> found, google::protobuf::RepeatedPtrField<Filling>& listed) {
  std::ranges::stable_sort(found, std::greater(), &Filling::percent);
  found.resize(std::min(found.size(), kMaxListed));
  for (Filling& filling : found) {
    *listed.Add() = std::move(filling);
  }
}

}  // namespace

void AddFillingNamespaces(const MetadataImage& image, v1::DataPlaneStatus& status) {
  using Filling = v1::DataPlaneStatus::FillingNamespace;
  std::vector<Filling> found;
  const auto examine = [&found](const std::string* name, const EntryUsage& used,
                                const EntryUsage& limits) {
    const int64_t percent = PercentUsed(used, limits);
    if (percent >= kWarningPercent) {
      found.emplace_back().set_percent(percent);
      if (name != nullptr) {
        found.back().set_name(*name);
      }
    }
  };
  examine(nullptr, image.entries().total, StoreLimits(image.store()));
  for (const auto& [name, used] : image.entries().usage) {
    examine(&name, used, NamespaceLimits(image.store(), name));
  }
  AddFullest(std::move(found), *status.mutable_filling_namespaces());
}

void AddFillingSessions(const MetadataImage& image, v1::DataPlaneStatus& status) {
  constexpr MetadataLimits kDefaults;
  constexpr EntryUsage kLimits{static_cast<int64_t>(kDefaults.max_entries_per_session),
                               kDefaults.max_name_bytes_per_session};
  std::vector<v1::DataPlaneStatus::FillingSession> found;
  for (const auto& [id, used] : image.entries().session_usage) {
    const int64_t percent = PercentUsed(used, kLimits);
    if (percent < kWarningPercent) {
      continue;
    }
    v1::DataPlaneStatus::FillingSession& filling = found.emplace_back();
    filling.set_session_id(id);
    filling.set_percent(percent);
  }
  AddFullest(std::move(found), *status.mutable_filling_sessions());
}

}  // namespace kvorum
