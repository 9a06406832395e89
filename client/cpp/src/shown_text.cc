#include "client/shown_text.h"

#include <algorithm>
#include <iterator>

#include "client/common/text/utf8.h"

namespace kvorum::client {
namespace {

// The first character of a text, or only the first byte if it is invalid UTF-8.
struct Character {
  std::string_view bytes;
  char32_t code = 0;
  bool is_valid = false;
};

struct Range {
  char32_t first;
  char32_t last;
};

// Control characters, line and paragraph separators, and invisible characters that disguise or
// reorder text. Joiners are kept, because some scripts and emoji need them.
constexpr Range kNotShown[] = {{0x00, 0x1f},     {0x7f, 0x9f},     {0x200b, 0x200b},
                               {0x2028, 0x202e}, {0x2060, 0x2069}, {0xfeff, 0xfeff}};

bool IsIn(const Range& range, char32_t code) { return code >= range.first && code <= range.last; }

bool IsShown(const Character& character) {
  return character.is_valid &&
         std::none_of(std::begin(kNotShown), std::end(kNotShown),
                      [&](const Range& r) { return IsIn(r, character.code); });
}

// REQUIRES: `text` is not empty.
Character FirstOf(std::string_view text) {
  const size_t size = CharacterBytes(text);
  if (size == 0) {
    return {text.substr(0, 1), 0, false};
  }
  const auto byte = [text](size_t i) { return static_cast<unsigned char>(text[i]); };
  // The high bits of the first byte encode the length, and each following byte adds six bits.
  char32_t code = size == 1 ? byte(0) : byte(0) & (0xffu >> (size + 1));
  for (size_t i = 1; i < size; ++i) {
    code = (code << 6) | (byte(i) & 0x3fu);
  }
  return {text.substr(0, size), code, true};
}

// Calls `visit` for each character.
template <typename Visit>
void ForEachCharacter(std::string_view text, const Visit& visit) {
  while (!text.empty()) {
    const Character character = FirstOf(text);
    visit(character);
    text.remove_prefix(character.bytes.size());
  }
}

// Escapes like PlainText, and also prefixes the ASCII characters in `escaped` with '\'.
std::string Plain(std::string_view text, std::string_view escaped) {
  std::string plain;
  plain.reserve(text.size());
  ForEachCharacter(text, [&](const Character& character) {
    if (!IsShown(character)) {
      for (const char byte : character.bytes) {
        plain += fmt::format("\\x{:02x}", static_cast<unsigned char>(byte));
      }
      return;
    }
    if (escaped.find(character.bytes) != std::string_view::npos) {
      plain += '\\';
    }
    plain += character.bytes;
  });
  return plain;
}

}  // namespace

std::string PlainText(std::string_view text) { return Plain(text, ""); }

std::string QuotedText(std::string_view text) { return '"' + Plain(text, "\"\\") + '"'; }

std::string JsonString(std::string_view text) {
  constexpr char32_t kReplacement = 0xfffd;
  std::string quoted = "\"";
  ForEachCharacter(text, [&](const Character& character) {
    if (!IsShown(character) || character.code == '"' || character.code == '\\') {
      quoted += fmt::format(
          "\\u{:04x}", static_cast<uint32_t>(character.is_valid ? character.code : kReplacement));
    } else {
      quoted += character.bytes;
    }
  });
  return quoted + '"';
}

}  // namespace kvorum::client
