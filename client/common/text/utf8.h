#pragma once

#include <google/protobuf/stubs/common.h>
#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include <utf8_validity.h>
#endif

#include <algorithm>
#include <bit>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum {

// Returns true if `text` is well-formed UTF-8, without overlong forms and surrogates. This is the
// check that protobuf applies to strings.
inline bool IsUtf8(std::string_view text) {
#if GOOGLE_PROTOBUF_VERSION >= 4022000
  return utf8_range::IsStructurallyValid({text.data(), text.size()});
#else
  return text.size() <= INT_MAX && google::protobuf::internal::IsStructurallyValidUTF8(
                                       text.data(), static_cast<int>(text.size()));
#endif
}

// Returns the length of the first UTF-8 character of `text`, or 0 if there is no well-formed one.
inline size_t CharacterBytes(std::string_view text) {
  if (text.empty()) {
    return 0;
  }
  const size_t size = std::countl_one(static_cast<uint8_t>(text[0]));
  return size == 0 ? 1 : IsUtf8(text.substr(0, size)) ? size : 0;
}

// Truncates `text` to at most `max_bytes` without splitting a character.
inline std::string_view CutText(std::string_view text, size_t max_bytes) {
  if (text.size() <= max_bytes) {
    return text;
  }
  size_t end = max_bytes;
  while (end > 0 && (static_cast<uint8_t>(text[end]) & 0xc0) == 0x80) {
    --end;
  }
  return text.substr(0, end);
}

// Returns `text` with each invalid UTF-8 byte replaced by '?'.
inline std::string ValidText(std::string_view text) {
  std::string valid;
  valid.reserve(text.size());
  while (!text.empty()) {
    const size_t size = CharacterBytes(text);
    valid += size == 0 ? std::string_view("?") : text.substr(0, size);
    text.remove_prefix(std::max<size_t>(size, 1));
  }
  return valid;
}

}  // namespace kvorum
