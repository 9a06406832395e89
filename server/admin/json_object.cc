#include "server/admin/json_object.h"

#include <utility>

#include "client/common/text/utf8.h"

namespace kvorum {

JsonObject& JsonObject::Add(std::string_view key, nlohmann::ordered_json value) {
  members_[std::string(key)] = std::move(value);
  return *this;
}

JsonObject& JsonObject::Number(std::string_view key, int64_t value) { return Add(key, value); }

JsonObject& JsonObject::Real(std::string_view key, double value) { return Add(key, value); }

JsonObject& JsonObject::Bool(std::string_view key, bool value) { return Add(key, value); }

JsonObject& JsonObject::String(std::string_view key, std::string_view value) {
  return Add(key, ValidText(value));
}

JsonObject& JsonObject::Numbers(std::string_view key, const std::vector<int32_t>& values) {
  return Add(key, values);
}

JsonObject& JsonObject::Object(std::string_view key, const JsonObject& value) {
  return Add(key, value.members_);
}

JsonObject& JsonObject::Objects(std::string_view key, const std::vector<JsonObject>& values) {
  auto array = nlohmann::ordered_json::array();
  for (const JsonObject& value : values) {
    array.push_back(value.members_);
  }
  return Add(key, std::move(array));
}

}  // namespace kvorum
