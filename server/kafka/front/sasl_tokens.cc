#include "server/kafka/front/sasl_tokens.h"

#include <algorithm>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"

namespace kvorum::kafka {
namespace {

constexpr size_t kMaxTokenBytes = 4'096;

// Returns the value of an attribute such as "n=alice", or nullopt if it is empty or has another
// key.
std::optional<std::string> ValueOf(std::string_view attribute, char key) {
  if (attribute.size() < 3 || attribute[0] != key || attribute[1] != '=') {
    return std::nullopt;
  }
  return std::string(attribute.substr(2));
}

std::optional<std::string> Base64Of(std::string_view attribute, char key) {
  const std::optional<std::string> text = ValueOf(attribute, key);
  std::string bytes;
  return text.has_value() && absl::Base64Unescape(*text, &bytes) ? std::optional(bytes)
                                                                 : std::nullopt;
}

// A name escapes ',' and '='.
std::optional<std::string> NameOf(std::string_view attribute, char key) {
  std::optional<std::string> name = ValueOf(attribute, key);
  for (size_t at = 0; name.has_value() && at < name->size(); ++at) {
    if (name->compare(at, 3, "=2C") == 0) {
      name->replace(at, 3, 1, ',');
    } else if (name->compare(at, 3, "=3D") == 0) {
      name->erase(at + 1, 2);
    } else if ((*name)[at] == '=') {
      return std::nullopt;
    }
  }
  return name;
}

}  // namespace

std::optional<PlainToken> ParsePlain(std::string_view token) {
  if (token.size() > kMaxTokenBytes) {
    return std::nullopt;
  }
  const std::vector<std::string> parts = absl::StrSplit(std::string(token), '\0');
  if (parts.size() != 3 || parts[1].empty() || parts[2].empty() ||
      (!parts[0].empty() && parts[0] != parts[1])) {
    return std::nullopt;
  }
  return PlainToken{parts[1], parts[2]};
}

std::optional<ScramFirstToken> ParseScramFirst(std::string_view token) {
  if (token.size() > kMaxTokenBytes) {
    return std::nullopt;
  }
  const std::vector<std::string> parts = absl::StrSplit(std::string(token), ',');
  if (parts.size() < 4 || (parts[0] != "n" && parts[0] != "y") ||
      std::find(parts.begin(), parts.end(), "tokenauth=true") != parts.end()) {
    return std::nullopt;
  }
  const std::optional<std::string> user = NameOf(parts[2], 'n');
  const std::optional<std::string> nonce = ValueOf(parts[3], 'r');
  if (!user.has_value() || !nonce.has_value() ||
      (!parts[1].empty() && NameOf(parts[1], 'a') != user)) {
    return std::nullopt;
  }
  const size_t header_size = parts[0].size() + parts[1].size() + 2;
  return ScramFirstToken{*user, *nonce, std::string(token.substr(0, header_size)),
                         std::string(token.substr(header_size))};
}

std::optional<ScramFinalToken> ParseScramFinal(std::string_view token) {
  if (token.size() > kMaxTokenBytes) {
    return std::nullopt;
  }
  const std::vector<std::string> parts = absl::StrSplit(std::string(token), ',');
  if (parts.size() < 3) {
    return std::nullopt;
  }
  const std::optional<std::string> header = Base64Of(parts[0], 'c');
  const std::optional<std::string> nonce = ValueOf(parts[1], 'r');
  const std::optional<std::string> proof = Base64Of(parts.back(), 'p');
  if (!header.has_value() || !nonce.has_value() || !proof.has_value()) {
    return std::nullopt;
  }
  return ScramFinalToken{*header, *nonce, *proof, std::string(token.substr(0, token.rfind(',')))};
}

}  // namespace kvorum::kafka
