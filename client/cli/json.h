#pragma once

#include <google/protobuf/message.h>

#include <nlohmann/json.hpp>
#include <string>

namespace kvorum::client::cli {

using Json = nlohmann::ordered_json;

// Converts `message` as ToJson does, and throws the same exception.
Json JsonOf(const google::protobuf::Message& message);

// Returns `json` as ASCII text without a final newline. Invalid UTF-8 becomes U+FFFD. `indent` is
// the number of spaces per level, or -1 for no white space at all.
std::string JsonText(const Json& json, int indent);

// Returns `json` as one line, with a space after each colon and comma, and a final newline.
std::string JsonLine(const Json& json);

}  // namespace kvorum::client::cli
