#pragma once

#include <string_view>

namespace kvorum {

// Completes a sentence such as "the id must be ...".
inline constexpr std::string_view kClusterIdRule = "1 to 64 characters of [A-Za-z0-9_.+/=()-]";

// Kafka accepts any text as a cluster id. Many ids are made with plain base64, and an early
// official image made ids such as Some(abc).
inline bool IsValidClusterId(std::string_view id) {
  constexpr std::string_view kAllowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.+/=()-";
  return !id.empty() && id.size() <= 64 && id.find_first_not_of(kAllowed) == std::string_view::npos;
}

}  // namespace kvorum
