#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum {

// Holds the decoded parameters of a URL's query string. Errors never quote the input.
class UrlQuery {
 public:
  // Returns InvalidArgument if `query` is malformed, repeats a parameter or has one that is not in
  // `allowed`.
  static absl::StatusOr<UrlQuery> Parse(std::string_view query,
                                        std::initializer_list<std::string_view> allowed);

  // Returns an empty string if the parameter is absent.
  std::string_view Text(std::string_view name) const;
  // Returns `absent` if the parameter is absent or empty.
  absl::StatusOr<int32_t> Number(std::string_view name, int32_t absent) const;
  // Returns InvalidArgument unless the parameter is absent, empty or one of `choices`.
  absl::StatusOr<std::string_view> Choice(std::string_view name,
                                          std::initializer_list<std::string_view> choices) const;

 private:
  std::map<std::string, std::string, std::less<>> values_;
};

// Parses a non-negative integer. Returns InvalidArgument, naming the parameter `name`, otherwise.
absl::StatusOr<int32_t> ParseQueryNumber(std::string_view name, std::string_view text);

}  // namespace kvorum
