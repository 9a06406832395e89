#include "server/kafka/properties/kafka_text.h"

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
  const size_t scheme = text.find("://");  // Kafka ignores a listener name
  const absl::StatusOr<HostPort> address =
      ParseHostPort(text.substr(scheme == std::string_view::npos ? at + 1 : scheme + 3));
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

void AppendCodePoint(uint32_t code, std::string& out) {
  const int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(more == 0 ? code : (0xff80U >> more) | (code >> (6 * more)));
  for (int shift = 6 * (more - 1); shift >= 0; shift -= 6) {
    out += static_cast<char>(0x80 | ((code >> shift) & 0x3f));
  }
}

// Returns the UTF-16 code unit of the \uXXXX at the start of `text`, if there is one.
std::optional<uint32_t> UnicodeEscapeAt(std::string_view text) {
  uint32_t unit = 0;
  return text.size() >= 6 && text.starts_with("\\u") &&
                 std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr == text.data() + 6
             ? std::optional(unit)
             : std::nullopt;
}

// Removes and decodes the characters of `line` up to the first unescaped one of `stops`.
std::string TakeUnescaped(std::string_view& line, std::string_view stops) {
  constexpr std::string_view kLetters = "tnrf";
  constexpr std::string_view kControls = "\t\n\r\f";
  std::string out;
  while (!line.empty() && stops.find(line.front()) == std::string_view::npos) {
    if (const std::optional<uint32_t> unit = UnicodeEscapeAt(line)) {
      const uint32_t next = UnicodeEscapeAt(line.substr(6)).value_or(0);
      const bool is_pair = *unit >> 10 == 0x36 && next >> 10 == 0x37;
      const uint32_t alone = *unit >> 11 == 0x1b ? '?' : *unit;  // half of a pair has no UTF-8
      AppendCodePoint(is_pair ? 0x10000 + ((*unit & 0x3ff) << 10 | (next & 0x3ff)) : alone, out);
      line.remove_prefix(is_pair ? 12 : 6);
    } else if (line.front() == '\\' && line.size() > 1 && line[1] != 'u') {
      const size_t letter = kLetters.find(line[1]);
      out += letter == std::string_view::npos ? line[1] : kControls[letter];
      line.remove_prefix(2);
    } else {
      out += line.front();
      line.remove_prefix(1);
    }
  }
  return out;
}

// Removes what Java's String.trim removes.
std::string_view TrimAsJava(std::string_view text) {
  while (!text.empty() && static_cast<uint8_t>(text.front()) <= ' ') {
    text.remove_prefix(1);
  }
  while (!text.empty() && static_cast<uint8_t>(text.back()) <= ' ') {
    text.remove_suffix(1);
  }
  return text;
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
    for (std::string_view last = joined; EndsInLoneBackslash(last);) {
      joined.pop_back();
      last = TakePhysicalLine(text);
      joined += last;
    }
    std::string_view line = joined;
    std::string key = TakeUnescaped(line, "=: \t\f");
    line.remove_prefix(std::min(line.find_first_not_of(kPropertyBlanks), line.size()));
    line.remove_prefix(line.starts_with('=') || line.starts_with(':') ? 1 : 0);
    properties[std::move(key)] = TrimAsJava(TakeUnescaped(line, ""));
  }
  return properties;
}

}  // namespace kvorum::kafka
