#include "client/cli/reassign/moves.h"

#include <fmt/format.h>

#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "client/cli/input.h"
#include "client/cli/json.h"
#include "client/cli/json_error.h"

namespace kvorum::client::cli {
namespace {

using Document = nlohmann::json;

// Validates a parsed file. Use from one thread.
class MovesReader {
 public:
  explicit MovesReader(MovesFile& file) : file_(file) {}

  void ReadRoot(const Document& root) {
    if (!root.is_object() || !root.contains("partitions") || !root["partitions"].is_array()) {
      Fail("partitions", "must be a list, as in the output of --propose -o json");
      return;
    }
    if (root.contains("version") && root["version"] != 1) {
      Fail("version", "must be 1");
    }
    NoteUnknownFields(root, "", {"version", "partitions", "brokers"});
    for (const Document& item : root["partitions"]) {
      file_.moves.push_back(ReadMove(item, fmt::format("partitions[{}]", file_.moves.size())));
    }
  }

 private:
  void Fail(const std::string& place, const std::string& why) {
    file_.errors.push_back(fmt::format("{}: {}", place, why));
  }

  void NoteUnknownFields(const Document& object, const std::string& prefix,
                         const std::set<std::string>& known) {
    for (const auto& field : object.items()) {
      if (!known.contains(field.key()) && unknown_.insert(field.key()).second) {
        file_.ignored.push_back(prefix + field.key());
      }
    }
  }

  int32_t ReadId(const Document& value, const std::string& place) {
    const double number = value.is_number() ? value.get<double>() : -1;
    if (number < 0 || number > INT32_MAX || number != std::floor(number)) {
      Fail(place, "must be an integer from 0 to 2147483647");
      return -1;
    }
    return static_cast<int32_t>(number);
  }

  // Returns a field without copying it, or null if it is missing.
  static const Document& FieldOf(const Document& item, const char* name) {
    static const Document null;
    return item.contains(name) ? item[name] : null;
  }

  Move ReadMove(const Document& item, const std::string& place) {
    Move move;
    if (!item.is_object()) {
      Fail(place, "must be an object with topic, partition and replicas");
      return move;
    }
    NoteUnknownFields(item, place + ".",
                      {"topic", "partition", "replicas", "log_dirs", "replicas_before", "why"});
    const Document& topic = FieldOf(item, "topic");
    move.topic = topic.is_string() ? topic.get<std::string>() : "";
    if (move.topic.empty()) {
      Fail(place + ".topic", "must be a topic name");
    }
    move.index = ReadId(FieldOf(item, "partition"), place + ".partition");
    const auto [first, is_new] = places_.try_emplace({move.topic, move.index}, place);
    if (!is_new && !move.topic.empty() && move.index >= 0) {
      Fail(place, "names the same partition as " + first->second);
    }
    const Document& replicas = FieldOf(item, "replicas");
    if (!replicas.is_array() || replicas.empty()) {
      Fail(place + ".replicas", "must be a list of broker ids");
      return move;
    }
    for (const Document& id : replicas) {
      move.replicas.push_back(
          ReadId(id, fmt::format("{}.replicas[{}]", place, move.replicas.size())));
    }
    CheckLogDirs(FieldOf(item, "log_dirs"), replicas.size(), place + ".log_dirs");
    return move;
  }

  void CheckLogDirs(const Document& dirs, size_t replica_count, const std::string& place) {
    if (dirs.is_null()) {
      return;
    }
    if (!dirs.is_array() || dirs.size() != replica_count) {
      Fail(place, "must be a list with one item per replica");
      return;
    }
    for (size_t i = 0; i < dirs.size(); ++i) {
      if (dirs[i] != "any") {
        Fail(fmt::format("{}[{}]", place, i),
             "must be \"any\", because only brokers can choose a log directory. Use "
             "kafka-reassign-partitions for this move");
      }
    }
  }

  MovesFile& file_;
  std::set<std::string> unknown_;
  std::map<std::pair<std::string, int32_t>, std::string> places_;
};

}  // namespace

std::optional<Move> ParseMove(std::string_view text) {
  const size_t equals = text.find('=');
  const std::string_view partition = text.substr(0, equals);
  const size_t colon = partition.rfind(':');
  if (colon == std::string_view::npos || colon == 0) {
    return std::nullopt;
  }
  const std::optional<int32_t> index = ParseId(partition.substr(colon + 1));
  const auto replicas =
      equals == std::string_view::npos ? std::vector<int32_t>() : ParseIds(text.substr(equals + 1));
  if (!index.has_value() || !replicas.has_value()) {
    return std::nullopt;
  }
  return Move{std::string(partition.substr(0, colon)), *index, *replicas};
}

MovesFile ParseMovesFile(const std::string& text) {
  MovesFile file;
  // The library keeps only the last value of a repeated key, so look for those while it parses.
  std::vector<std::set<std::string>> open_objects;
  int64_t item = -1;
  const auto find_repeats = [&](int depth, Document::parse_event_t event, Document& parsed) {
    if (event == Document::parse_event_t::object_start) {
      open_objects.emplace_back();
      item += depth == 2 ? 1 : 0;
    } else if (event == Document::parse_event_t::object_end) {
      open_objects.pop_back();
    } else if (event == Document::parse_event_t::key) {
      item = depth == 1 ? -1 : item;
      if (const auto key = parsed.get<std::string>(); !open_objects.back().insert(key).second) {
        file.errors.push_back(fmt::format("{}: appears twice{}", key,
                                          item < 0 ? "" : fmt::format(" in list item {}", item)));
      }
    }
    return true;
  };
  try {
    MovesReader(file).ReadRoot(Document::parse(text, find_repeats));
  } catch (const Document::exception& error) {
    file.errors = {ExplainJsonError(error)};
  }
  return file;
}

std::string MovesFileText(const std::vector<Move>& moves) {
  Json partitions = Json::array();
  for (const Move& move : moves) {
    partitions.push_back(
        {{"topic", move.topic}, {"partition", move.index}, {"replicas", move.replicas}});
  }
  return JsonText({{"version", 1}, {"partitions", partitions}}, 2) + "\n";
}

}  // namespace kvorum::client::cli
