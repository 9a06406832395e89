#pragma once

#include <exception>
#include <string>
#include <string_view>

namespace kvorum::client::cli {

// Returns a short form of a nlohmann::json exception, with the line and column of a syntax error.
std::string ExplainJsonError(const std::exception& error);

// Returns a short explanation of why protobuf rejected `json`, with the position or the field.
std::string ExplainJsonError(const std::string& cause, std::string_view json);

}  // namespace kvorum::client::cli
