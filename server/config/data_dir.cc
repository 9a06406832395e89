#include "server/config/data_dir.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>
#include <utility>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"

namespace kvorum {

DataDirText ReadDataDir(std::string where, std::string_view text) {
  const bool is_open = HasOpenQuote(text);
  return {.where = std::move(where),
          .path = std::string(Unquote(text)),
          .fault = is_open ? fmt::format("data-dir: {} has a quote that is not closed, or a "
                                         "typographic quote; use plain quotes",
                                         Trim(text))
                           : "",
          .former = std::string(text)};
}

absl::StatusOr<std::string> ChooseDataDir(const DataDirText& text, const IsFormatted& is_formatted,
                                          std::vector<std::string>& warnings) {
  const bool is_read_otherwise = !text.fault.empty() || text.former != text.path;
  const bool has_former = !text.former.empty() && is_read_otherwise && is_formatted != nullptr &&
                          is_formatted(text.former);
  if (!has_former) {
    return text.fault.empty() ? absl::StatusOr<std::string>(text.path)
                              : InvalidRequest(fmt::format("{}: {}", text.where, text.fault));
  }
  std::error_code error;
  if (text.fault.empty() && is_formatted(text.path)) {
    if (std::filesystem::equivalent(text.path, text.former, error)) {
      return text.path;
    }
    return InvalidRequest(
        fmt::format("{}: data-dir is \"{}\"; earlier releases read it as \"{}\", and both hold a "
                    "node's data. Move away the one that does not belong to this node",
                    text.where, text.path, text.former));
  }
  warnings.push_back(
      fmt::format("{}: this node's data is in \"{}\", which is how earlier releases read data-dir, "
                  "and the node continues to use it. Stop the node, move that directory to the "
                  "intended place, and write its path in plain quotes",
                  text.where, text.former));
  return text.former;
}

}  // namespace kvorum
