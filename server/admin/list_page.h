#pragma once

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "server/admin/inventory.h"
#include "server/admin/json_object.h"
#include "server/admin/row_status.h"

namespace kvorum {

// Finds a substring in linear time, ignoring ASCII case.
class NameSearch {
 public:
  explicit NameSearch(std::string_view text)
      : text_(absl::AsciiStrToLower({text.data(), text.size()})) {}

  bool Matches(std::string_view name) const {
    if (text_.empty()) {
      return true;
    }
    const std::string lower = absl::AsciiStrToLower({name.data(), name.size()});
    return ::memmem(lower.data(), lower.size(), text_.data(), text_.size()) != nullptr;
  }

  // Returns true if the text is one of the labels. A part of a label does not match, because a
  // search for the name "health" would then find every healthy row.
  bool Matches(const StatusLabels& labels) const {
    return std::ranges::any_of(
        labels, [&](const auto& each) { return absl::EqualsIgnoreCase(each.text, text_); });
  }

 private:
  const std::string text_;
};

// Collects one page of a list and enforces the limits. A ranked page has the items with the highest
// scores instead of the first ones. Among equal scores, it orders them by name.
class ListPage {
 public:
  explicit ListPage(const InventoryLimits& limits, bool is_ranked = false)
      : limits_(limits), is_ranked_(is_ranked) {}

  // Examines one item, and adds `row()` if it matches. Returns false if the page ended before this
  // item, in which case `cursor()` is where the next page starts. A full page continues to the
  // next match, so that the last page is not empty. `name` must outlive the page.
  template <typename Row, typename Cursor>
  bool Offer(bool matches, Row row, Cursor cursor, double score = 0, std::string_view name = "") {
    if (++examined_ > limits_.max_examined ||
        (matches && !is_ranked_ && rows_.size() == limits_.page_size)) {
      next_ = cursor();
      return false;
    }
    is_cut_ = is_cut_ || (matches && rows_.size() == limits_.page_size);
    const Rank rank = is_ranked_ ? Rank(-score, name) : Rank();
    const auto place = std::ranges::upper_bound(ranks_, rank) - ranks_.begin();
    if (matches && static_cast<size_t>(place) < limits_.page_size) {
      ranks_.insert(ranks_.begin() + place, rank);
      rows_.insert(rows_.begin() + place, row());
    }
    if (rows_.size() > limits_.page_size) {
      ranks_.pop_back();
      rows_.pop_back();
    }
    return true;
  }

  JsonObject ToJson(std::string_view key, JsonObject json = {}) const {
    json.Objects(key, rows_);
    if (!next_.empty()) {
      json.String("next", next_);
    }
    if (is_cut_) {
      json.Bool("isCut", true);
    }
    return json;
  }

 private:
  using Rank = std::pair<double, std::string_view>;  // the negated score, and the name

  const InventoryLimits limits_;
  const bool is_ranked_;
  bool is_cut_ = false;  // a ranked page has left out a match
  size_t examined_ = 0;
  std::vector<Rank> ranks_;  // of the rows, in ascending order
  std::vector<JsonObject> rows_;
  std::string next_;
};

}  // namespace kvorum
