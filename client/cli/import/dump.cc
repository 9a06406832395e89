#include "client/cli/import/dump.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <nlohmann/json.hpp>
#include <sstream>
#include <stdexcept>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "client/cli/import/pulsar_sequences.h"
#include "client/cli/json_error.h"
#include "client/common/text/text_decoder.h"

namespace kvorum::client::cli {
namespace {

// The parsers throw, as the JSON library does. TryReading converts both kinds of exception.
void RefuseDumpIf(bool is_wrong, const char* why) {
  if (is_wrong) {
    throw std::invalid_argument(why);
  }
}

Reading<ForeignDump> TryReading(ForeignDump (*read)(std::string_view), std::string_view text) {
  try {
    return {read(text), ""};
  } catch (const nlohmann::json::exception& error) {
    return {std::nullopt,
            fmt::format("it is not etcdctl's JSON, or cut off: {}", ExplainJsonError(error))};
  } catch (const std::invalid_argument& error) {
    return {std::nullopt, error.what()};
  }
}

std::string FromBase64(const std::string& text) {
  std::string bytes;
  RefuseDumpIf(!absl::Base64Unescape(text, &bytes), "a key or value is not base64");
  return bytes;
}

// Returns 0 if the field is missing. etcd's JSON gateway, and some tools, quote 64-bit numbers.
template <typename Number = int64_t>
Number ReadNumber(const nlohmann::json& object, const char* name) {
  if (!object.contains(name) || !object[name].is_string()) {
    return object.value(name, Number{0});
  }
  Number number = 0;
  RefuseDumpIf(!absl::SimpleAtoi(object[name].get<std::string>(), &number),
               "a quoted number is not a valid integer");
  return number;
}

ForeignKey ReadEtcdKey(const nlohmann::json& pair) {
  return {.key = FromBase64(pair.at("key").get<std::string>()),
          .value = FromBase64(pair.value("value", "")),
          .is_ephemeral = ReadNumber(pair, "lease") != 0,
          .revision = ReadNumber(pair, "mod_revision")};
}

ForeignDump ReadEtcdHeader(const nlohmann::json& header) {
  const int64_t revision = ReadNumber(header, "revision");
  RefuseDumpIf(revision < 1 || revision == INT64_MAX, "its revision is not a valid etcd revision");
  return {.source = fmt::format("etcd at revision {}", revision),
          .etcd_cluster = ReadNumber<uint64_t>(header, "cluster_id"),
          .etcd_revision = revision};
}

ForeignDump ReadEtcdRange(std::string_view text) {
  auto json = nlohmann::json::parse(text);
  ForeignDump dump = ReadEtcdHeader(json.at("header"));
  for (const nlohmann::json& pair : json["kvs"]) {
    dump.keys.push_back(ReadEtcdKey(pair));
  }
  RefuseDumpIf(json.value("more", false) || ReadNumber<uint64_t>(json, "count") > dump.keys.size(),
               "etcd has more keys than it printed; run etcdctl get without --limit");
  return dump;
}

ForeignDump ReadEtcdEvents(std::string_view line) {
  auto json = nlohmann::json::parse(line);
  if (const int64_t compacted = json.value("CompactRevision", int64_t{0}); compacted != 0) {
    return {.compact_revision = compacted};
  }
  RefuseDumpIf(json.value("Canceled", false), "etcd has cancelled the watch");
  ForeignDump dump = ReadEtcdHeader(json.at("Header"));
  for (const nlohmann::json& event : json["Events"]) {
    dump.keys.push_back(ReadEtcdKey(event.at("kv")));
    dump.keys.back().is_deleted = event.value("type", 0) == 1;
  }
  return dump;
}

// Parses a ZooKeeper dump. Each node is a line with its path, followed by indented "name = value"
// lines. Log lines can appear anywhere.
ForeignDump ReadZooKeeperNodes(std::string_view text) {
  constexpr uint64_t kContainerOwner = uint64_t{1} << 63;  // not a session id
  ForeignDump dump{.source = "ZooKeeper"};
  std::istringstream lines{std::string(text)};
  size_t value_count = 0;
  SequenceCounters counters;
  std::string line;
  while (std::getline(lines, line) && !line.starts_with("Session Details")) {
    line.erase(line.find_last_not_of('\r') + 1);
    const std::string value(Trim(std::string_view(line).substr(line.find('=') + 1)));
    if (line.starts_with('/')) {
      dump.keys.push_back({.key = line});
    } else if (!dump.keys.empty() && line.starts_with("  ephemeralOwner =")) {
      const uint64_t owner = std::strtoull(value.c_str(), nullptr, 16);
      dump.keys.back().is_ephemeral = owner != 0 && owner != kContainerOwner;
    } else if (!dump.keys.empty() && line.starts_with("  cversion =")) {
      counters[dump.keys.back().key] =
          static_cast<uint32_t>(std::strtoll(value.c_str(), nullptr, 10));
    } else if (!dump.keys.empty() && line.starts_with("  data =")) {
      dump.keys.back().value = FromBase64(value);
      ++value_count;
    }
  }
  RefuseDumpIf(!lines, "it is cut off: no \"Session Details\" follow the nodes");
  RefuseDumpIf(value_count != dump.keys.size(), "it lacks the nodes' data; create it with -d");
  while (std::getline(lines, line)) {
    if (line.starts_with("Last zxid:")) {
      dump.source += fmt::format(" at zxid {}", Trim(line.substr(line.find(':') + 1)));
    }
  }
  std::erase_if(dump.keys, [](const ForeignKey& node) {
    return (node.key == "/" && node.value.empty()) || (node.key + "/").starts_with("/zookeeper/");
  });
  std::ranges::move(PulsarSequenceNodes(counters), std::back_inserter(dump.keys));
  return dump;
}

}  // namespace

Reading<ForeignDump> ParseDump(std::string_view bytes) {
  constexpr size_t kBoltMagicOffset = 16;  // after the header of the first page
  if (bytes.size() > kBoltMagicOffset &&
      bytes.substr(kBoltMagicOffset).starts_with("\xed\xda\x0c\xed")) {
    return {std::nullopt,
            "it is an etcd snapshot or database. Start etcd on it, and import the output of "
            "'etcdctl get --prefix PREFIX -w json'"};
  }
  if (bytes.starts_with("ZKSN")) {
    return {std::nullopt,
            "it is a binary ZooKeeper snapshot. Import the output of 'zkSnapShotToolkit.sh -d "
            "SNAPSHOT'"};
  }
  const Reading<std::string> decoded = DecodeText(bytes);
  if (!decoded.value.has_value()) {
    return {std::nullopt, decoded.why};
  }
  const std::string_view text = *decoded.value;
  if (Trim(text).starts_with("{\"Header\"")) {
    return {std::nullopt,
            "it is the output of 'etcdctl watch'. Import the output of 'etcdctl get --prefix "
            "PREFIX -w json', and pass the watch command to --follow"};
  }
  if (Trim(text).starts_with('{')) {
    return TryReading(ReadEtcdRange, text);
  }
  if (const size_t nodes = text.find("ZNode Details"); nodes != std::string_view::npos) {
    return TryReading(ReadZooKeeperNodes, text.substr(nodes));
  }
  return {std::nullopt, fmt::format("{}; give what 'etcdctl get --prefix PREFIX -w json' or "
                                    "'zkSnapShotToolkit.sh -d SNAPSHOT' prints",
                                    text.starts_with("SessionTracker dump")
                                        ? "ZooKeeper's command 'dump' lists sessions, and no data"
                                        : "it is not a dump")};
}

Reading<ForeignDump> ParseEtcdEvents(std::string_view line) {
  return TryReading(ReadEtcdEvents, line);
}

}  // namespace kvorum::client::cli
