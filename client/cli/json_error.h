#pragma once

#include <google/protobuf/stubs/status.h>

#include <exception>
#include <string>
#include <string_view>

namespace kvorum::client::cli {

// What nlohmann::json threw, in a few words: with line and column if it is about syntax.
std::string ExplainJsonError(const std::exception& error);

// Why protobuf refused `json`, in a few words: with line and column, or with the field.
std::string ExplainJsonError(const google::protobuf::util::Status& refusal, std::string_view json);

}  // namespace kvorum::client::cli
