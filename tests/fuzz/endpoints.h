#pragma once

#include <fmt/ranges.h>

#include <vector>

#include "client/endpoints.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the parser of a client's list of controller endpoints.
inline std::string EndpointsFault(std::string_view bytes) {
  const auto endpoints = client::ParseEndpoints(bytes);
  if (!endpoints.ok()) {
    return endpoints.error().message.empty() ? "refused without a cause" : "";
  }
  const auto again = client::ParseEndpoints(fmt::format("{}", fmt::join(*endpoints, ",")));
  return again.ok() && *again == *endpoints ? "" : "means something else once it is written again";
}

}  // namespace kvorum::fuzz
