#include "client/cli/json_error.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <tuple>

#include "absl/strings/ascii.h"
#include "client/common/text/utf8.h"

namespace kvorum::client::cli {
namespace {

// Truncates an error message. Both JSON libraries quote the input, which can be megabytes long.
std::string ShortCause(std::string_view cause) {
  constexpr size_t kMaxCauseBytes = 200;
  const std::string_view beginning = CutText(cause, kMaxCauseBytes);
  return fmt::format("{}{}", beginning, beginning.size() < cause.size() ? "..." : "");
}

// Returns the first syntax error in `json`. Parsed values are discarded, as the file may be large.
std::optional<std::string> FindJsonSyntaxError(std::string_view json) {
  try {
    std::ignore = nlohmann::json::parse(json, [](auto&&...) { return false; });
    return std::nullopt;
  } catch (const nlohmann::json::exception& error) {
    return ExplainJsonError(error);
  }
}

// Recognizes an unknown field or a wrong value, in the words of protobuf 3 and of protobuf 7.
bool IsAboutAField(std::string_view message) {
  constexpr std::array kPhrases = {"Cannot find field", "invalid value", "no such field", "base64"};
  return std::ranges::any_of(kPhrases, [message](const char* phrase) {
    return message.find(phrase) != std::string_view::npos;
  });
}

}  // namespace

std::string ExplainJsonError(const std::exception& error) {
  // "[json.exception.parse_error.101] parse error at line 1, column 2: ...; last read: '...'"
  std::string_view cause = error.what();
  for (const std::string_view preamble : {"] ", "parse error at "}) {
    if (const size_t found = cause.find(preamble); found != std::string_view::npos) {
      cause.remove_prefix(found + preamble.size());
    }
  }
  return ShortCause(cause.substr(0, cause.find("; last read: ")));
}

std::string ExplainJsonError(const std::string& cause, std::string_view json) {
  // Protobuf's syntax errors are unclear, so the strict parser explains them. It must not run for
  // other errors, because protobuf accepts single quotes and trailing commas.
  const bool has_excerpt = cause.ends_with('^');
  std::string message = has_excerpt ? cause.substr(0, cause.find('\n')) : cause;
  absl::RemoveExtraAsciiWhitespace(&message);  // protobuf 7 inserts spaces at random
  if (has_excerpt || !IsAboutAField(message)) {
    return FindJsonSyntaxError(json).value_or(ShortCause(message));
  }
  return ShortCause(message) +
         (cause.ends_with("TYPE_BYTES") ? "; bytes are written in base64" : "");
}

}  // namespace kvorum::client::cli
