#include "server/kafka/migration/kafka_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/escaping.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/config/host_port.h"

namespace kvorum::kafka {
namespace {

constexpr std::string_view kPropertyBlanks = " \t\f";

std::optional<v1::KafkaVoter> ParseKafkaVoter(std::string_view text, bool has_directory_id) {
  v1::KafkaVoter voter;
  if (has_directory_id) {
    const size_t colon = text.rfind(':');
    const std::optional<Uuid> id = ParseKafkaId(text.substr(colon + 1));
    if (!id.has_value() || id->is_zero()) {
      return std::nullopt;
    }
    voter.set_directory_id(id->ToBytes());
    text = text.substr(0, colon);
  }
  const size_t at = text.find('@');
  const int64_t node_id = ParseWhole(text.substr(0, at)).value.value_or(-1);
  const absl::StatusOr<HostPort> address = ParseHostPort(text.substr(at + 1));
  if (node_id < 0 || node_id > INT32_MAX || !address.ok() || address->port == 0) {
    return std::nullopt;
  }
  voter.set_node_id(static_cast<int32_t>(node_id));
  voter.set_host(address->host);
  voter.set_port(address->port);
  return voter;
}

// Removes one line from `text`, and returns it without leading blanks.
std::string_view TakePhysicalLine(std::string_view& text) {
  std::string_view line = text.substr(0, text.find_first_of("\r\n"));
  text.remove_prefix(line.size());
  text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<size_t>(text.size(), 1));
  line.remove_prefix(std::min(line.find_first_not_of(kPropertyBlanks), line.size()));
  return line;
}

bool EndsInLoneBackslash(std::string_view line) {
  return (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
}

// Removes and decodes the characters of `line` up to the first unescaped one of `stops`.
std::string TakeUnescaped(std::string_view& line, std::string_view stops) {
  constexpr std::string_view kLetters = "tnrf";
  constexpr std::string_view kControls = "\t\n\r\f";
  std::string out;
  for (; !line.empty() && stops.find(line.front()) == std::string_view::npos;
       line.remove_prefix(1)) {
    if (line.front() != '\\' || line.size() == 1) {
      out += line.front();
      continue;
    }
    line.remove_prefix(1);
    if (uint16_t code = 0; line.front() == 'u' && line.size() > 4) {
      std::from_chars(line.data() + 1, line.data() + 5, code, 16);
      out += code > 0 && code < 128 ? static_cast<char>(code) : '?';
      line.remove_prefix(4);
    } else {
      const size_t letter = kLetters.find(line.front());
      out += letter == std::string_view::npos ? line.front() : kControls[letter];
    }
  }
  return out;
}

}  // namespace

std::string KafkaIdText(const Uuid& id) { return absl::WebSafeBase64Escape(id.ToBytes()); }

std::optional<Uuid> ParseKafkaId(std::string_view text) {
  std::string bytes;
  return absl::WebSafeBase64Unescape(std::string(text), &bytes) ? Uuid::FromBytes(bytes)
                                                                : std::nullopt;
}

std::string SnapshotFileName(OffsetAndEpoch id) {
  return fmt::format("{:020}-{:010}.checkpoint", id.offset.value(), id.epoch.value());
}

absl::StatusOr<std::vector<v1::KafkaVoter>> ParseKafkaVoters(std::string_view text,
                                                             bool has_directory_ids) {
  std::map<int32_t, v1::KafkaVoter> by_id;
  for (const std::string& item : SplitList(text)) {
    const std::optional<v1::KafkaVoter> voter = ParseKafkaVoter(item, has_directory_ids);
    if (!voter.has_value()) {
      return InvalidRequest(fmt::format("'{}' is not of the form ID@HOST:PORT{}", item,
                                        has_directory_ids ? ":DIRECTORY_ID" : ""));
    }
    if (!by_id.emplace(voter->node_id(), *voter).second) {
      return InvalidRequest(fmt::format("controller {} is listed twice", voter->node_id()));
    }
  }
  if (by_id.empty()) {
    return InvalidRequest("the list names no controller");
  }
  std::vector<v1::KafkaVoter> voters;
  voters.reserve(by_id.size());
  for (auto& [id, voter] : by_id) {
    voters.push_back(std::move(voter));
  }
  return voters;
}

Properties ParseProperties(std::string_view text) {
  Properties properties;
  while (!text.empty()) {
    std::string joined(TakePhysicalLine(text));
    if (joined.empty() || joined.front() == '#' || joined.front() == '!') {
      continue;
    }
    while (EndsInLoneBackslash(joined)) {
      joined.pop_back();
      joined += TakePhysicalLine(text);
    }
    std::string_view line = joined;
    std::string key = TakeUnescaped(line, "=: \t\f");
    line = Trim(line);
    line.remove_prefix(line.starts_with('=') || line.starts_with(':') ? 1 : 0);
    properties[std::move(key)] = Trim(TakeUnescaped(line, ""));
  }
  return properties;
}

}  // namespace kvorum::kafka
