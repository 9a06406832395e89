#include "server/node/describe_store.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/metadata/entries/entry_limits.h"

namespace kvorum {

void AddFillingNamespaces(const MetadataImage& image, v1::DataPlaneStatus& status) {
  using Filling = v1::DataPlaneStatus::FillingNamespace;
  constexpr int64_t kWarningPercent = 80;
  constexpr size_t kMaxListed = 10;
  std::vector<Filling> found;
  const auto examine = [&found](const std::string* name, const EntryUsage& used,
                                const EntryUsage& limits) {
    const int64_t percent =
        std::max(used.count * 100 / limits.count, used.bytes * 100 / limits.bytes);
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
  std::ranges::stable_sort(found, std::greater(), &Filling::percent);
  found.resize(std::min(found.size(), kMaxListed));
  for (Filling& filling : found) {
    *status.add_filling_namespaces() = std::move(filling);
  }
}

}  // namespace kvorum
