#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace kvorum::publish {

// One name, or all names with a prefix.
struct NameRange {
  std::string start;
  bool is_exact = false;

  bool Contains(std::string_view name) const {
    return is_exact ? name == start : name.starts_with(start);
  }
  friend bool operator==(const NameRange&, const NameRange&) = default;
};

// A union of name ranges, kept sorted and without overlaps. Plain value.
class NameSet {
 public:
  NameSet() = default;
  explicit NameSet(std::vector<NameRange> all) {
    std::ranges::sort(all, [](const NameRange& a, const NameRange& b) {
      return std::tie(a.start, a.is_exact) < std::tie(b.start, b.is_exact);
    });
    for (NameRange& range : all) {
      if (ranges_.empty() || !ranges_.back().Contains(range.start)) {
        ranges_.push_back(std::move(range));
      }
    }
  }

  bool empty() const { return ranges_.empty(); }
  const std::vector<NameRange>& ranges() const { return ranges_; }

  bool Contains(std::string_view name) const {
    const auto after = std::upper_bound(
        ranges_.begin(), ranges_.end(), name,
        [](std::string_view wanted, const NameRange& range) { return wanted < range.start; });
    return after != ranges_.begin() && std::prev(after)->Contains(name);
  }

  friend bool operator==(const NameSet&, const NameSet&) = default;

 private:
  std::vector<NameRange> ranges_;
};

}  // namespace kvorum::publish
