#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

// Builds one JSON object with chained calls.
class JsonObject {
 public:
  JsonObject& Number(std::string_view key, int64_t value);
  JsonObject& Real(std::string_view key, double value);
  JsonObject& Bool(std::string_view key, bool value);
  // Bytes that are not valid UTF-8 are replaced with '?'.
  JsonObject& String(std::string_view key, std::string_view value);
  JsonObject& Numbers(std::string_view key, const std::vector<int32_t>& values);
  JsonObject& Object(std::string_view key, const JsonObject& value);
  JsonObject& Objects(std::string_view key, const std::vector<JsonObject>& values);

  std::string ToString() const { return members_.dump(); }

 private:
  JsonObject& Add(std::string_view key, nlohmann::ordered_json value);

  nlohmann::ordered_json members_ = nlohmann::ordered_json::object();
};

}  // namespace kvorum
