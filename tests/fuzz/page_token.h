#pragma once

#include "server/commands/common/paging.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks `bytes` both as a page token and as the last key of a page.
inline std::string PageTokenFault(std::string_view bytes) {
  constexpr size_t kLongestKey = 1000;
  const auto open = [](std::string_view token) -> absl::StatusOr<std::string> {
    v1::PageRequest request;
    request.set_page_token(std::string(token));
    const absl::StatusOr<Page> page = Page::Open(request, "list");
    if (!page.ok()) {
      return page.status();
    }
    if (const auto number = page->AfterNumber(); number.ok() && *number < -1) {
      return std::string("a number below all");
    }
    return page->after();
  };
  const auto token_of = [](std::string_view key) {
    return Page::Open({}, "list")->Continue(key).next_page_token();
  };
  const std::string key(bytes.substr(0, kLongestKey));
  if (!key.empty() && open(token_of(key)).value() != key) {
    return "a list would go on elsewhere";
  }
  return bytes.empty() ? "" : RoundTripFault(bytes, open, token_of);
}

}  // namespace kvorum::fuzz
