#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/admin/inventory.h"
#include "server/admin/json_object.h"

namespace kvorum {

// Collects one page of a list and enforces the limits.
class ListPage {
 public:
  explicit ListPage(const InventoryLimits& limits) : limits_(limits) {}

  // Examines one item, and adds `row()` if it matches. Returns false if the page ended before this
  // item, in which case `cursor()` is where the next page starts. A full page continues to the
  // next match, so that the last page is not empty.
  template <typename Row, typename Cursor>
  bool Offer(bool matches, Row row, Cursor cursor) {
    if (++examined_ > limits_.max_examined || (matches && rows_.size() == limits_.page_size)) {
      next_ = cursor();
      return false;
    }
    if (matches) {
      rows_.push_back(row());
    }
    return true;
  }

  JsonObject ToJson(std::string_view key, JsonObject json = {}) const {
    json.Objects(key, rows_);
    if (!next_.empty()) {
      json.String("next", next_);
    }
    return json;
  }

 private:
  const InventoryLimits limits_;
  size_t examined_ = 0;
  std::vector<JsonObject> rows_;
  std::string next_;
};

}  // namespace kvorum
