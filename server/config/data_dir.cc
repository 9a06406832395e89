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

std::string WhereFormerDataIs(const std::string& former, const IsFormatted& is_formatted) {
  if (former.empty() || is_formatted == nullptr || !is_formatted(former)) {
    return "";
  }
  return fmt::format(
      ". Earlier releases read data-dir as \"{}\", which holds a node's data. Name exactly that "
      "path, or move the directory to the intended one",
      former);
}

absl::StatusOr<std::string> ChooseDataDir(const DataDirText& text,
                                          const IsFormatted& is_formatted) {
  const std::string former_data = WhereFormerDataIs(text.former, is_formatted);
  if (!text.fault.empty()) {
    return InvalidRequest(fmt::format("{}: {}{}", text.where, text.fault, former_data));
  }
  std::error_code error;
  if (former_data.empty() || text.former == text.path ||
      std::filesystem::equivalent(text.path, text.former, error)) {
    return text.path;
  }
  return InvalidRequest(
      fmt::format("{}: data-dir is \"{}\"{}", text.where, text.path, former_data));
}

}  // namespace kvorum
