#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::client::cli {

// The target replicas of one partition.
struct Move {
  std::string topic;
  int32_t index = -1;
  std::vector<int32_t> replicas;  // preferred leader first; empty if not given
};

// Parses "orders:0" or "orders:0=4,5,6". Returns nullopt if `text` is malformed.
std::optional<Move> ParseMove(std::string_view text);

struct MovesFile {
  std::vector<Move> moves;           // in the order of the file
  std::vector<std::string> errors;   // each begins with its place, such as "partitions[2].topic"
  std::vector<std::string> ignored;  // the place of the first use of each unknown field
};

// Parses the JSON format of `--propose` and of kafka-reassign-partitions, and collects all errors.
MovesFile ParseMovesFile(const std::string& text);

// Returns `moves` in the format that ParseMovesFile reads.
std::string MovesFileText(const std::vector<Move>& moves);

}  // namespace kvorum::client::cli
