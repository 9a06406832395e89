#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "client/status.h"

namespace kvorum::fuzz {

// Checks the parser of the error details in the trailer of a controller's response.
inline std::string ErrorDetailsFault(std::string_view bytes) {
  const client::CallError error = client::ParseStatus(
      {grpc::StatusCode::UNAVAILABLE, std::string(bytes.substr(0, 100)), std::string(bytes)});
  if (error.retry_delay.has_value() && error.retry_delay->count() < 0) {
    return "to be repeated before now";
  }
  const std::string text = client::ToText(error);
  const bool is_shown_whole = std::none_of(
      text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; });
  return is_shown_whole ? "" : "gives a terminal orders";
}

}  // namespace kvorum::fuzz
