#include "server/admin/json_object.h"

#include <fmt/format.h>

#include "client/common/text/utf8.h"

namespace kvorum {

JsonObject& JsonObject::Add(std::string_view key, std::string_view json) {
  members_ += fmt::format("{}\"{}\":{}", members_.empty() ? "" : ",", key, json);
  return *this;
}

JsonObject& JsonObject::Number(std::string_view key, int64_t value) {
  return Add(key, std::to_string(value));
}

JsonObject& JsonObject::Bool(std::string_view key, bool value) {
  return Add(key, value ? "true" : "false");
}

JsonObject& JsonObject::String(std::string_view key, std::string_view value) {
  std::string json = "\"";
  for (const char c : ValidText(value)) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte < ' ' || c == '"' || c == '\\') {
      json += fmt::format("\\u{:04x}", byte);
    } else {
      json += c;
    }
  }
  return Add(key, json + "\"");
}

JsonObject& JsonObject::Numbers(std::string_view key, const std::vector<int32_t>& values) {
  return Add(key, fmt::format("[{}]", fmt::join(values, ",")));
}

JsonObject& JsonObject::Objects(std::string_view key, const std::vector<JsonObject>& values) {
  std::string json;
  for (const JsonObject& value : values) {
    json += (json.empty() ? "" : ",") + value.ToString();
  }
  return Add(key, "[" + json + "]");
}

}  // namespace kvorum
