#include "client/cli/json.h"

#include "absl/strings/str_replace.h"
#include "client/cli/output.h"

namespace kvorum::client::cli {

Json JsonOf(const google::protobuf::Message& message) {
  Json json =
      Json::parse(ToJson(message, /*on_one_line=*/true), nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded()) {
    throw JsonConversionError(std::string(message.GetTypeName()));
  }
  return json;
}

std::string JsonText(const Json& json, int indent) {
  return json.dump(indent, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace);
}

std::string JsonLine(const Json& json) {
  // Newlines within strings are escaped, so these are all between tokens.
  return absl::StrReplaceAll(JsonText(json, 0), {{",\n", ", "}, {"\n", ""}}) + "\n";
}

}  // namespace kvorum::client::cli
