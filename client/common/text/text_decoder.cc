#include "client/common/text/text_decoder.h"

#include <cstdint>

#include "client/common/text/utf8.h"

namespace kvorum {
namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";
constexpr std::string_view kLittleEndianMark = "\xff\xfe";
constexpr std::string_view kBigEndianMark = "\xfe\xff";
constexpr std::string_view kUtf32Mark("\xff\xfe\0\0", 4);

enum class Utf16 { kNo, kLittleEndian, kBigEndian };

// Detects UTF-16 by its byte-order mark, or by the zero byte next to an ASCII character.
Utf16 Utf16Of(std::string_view bytes) {
  if (bytes.size() < 2) {
    return Utf16::kNo;
  }
  if (bytes.starts_with(kLittleEndianMark) || (bytes[0] != 0 && bytes[1] == 0)) {
    return Utf16::kLittleEndian;
  }
  return bytes.starts_with(kBigEndianMark) || (bytes[0] == 0 && bytes[1] != 0) ? Utf16::kBigEndian
                                                                               : Utf16::kNo;
}

void AppendUtf8(uint32_t code_point, std::string& text) {
  const auto add = [&text](uint32_t byte) { text.push_back(static_cast<char>(byte)); };
  if (code_point < 0x80) {
    add(code_point);
    return;
  }
  if (code_point < 0x800) {
    add(0xc0 | (code_point >> 6));
  } else {
    if (code_point < 0x10000) {
      add(0xe0 | (code_point >> 12));
    } else {
      add(0xf0 | (code_point >> 18));
      add(0x80 | ((code_point >> 12) & 0x3f));
    }
    add(0x80 | ((code_point >> 6) & 0x3f));
  }
  add(0x80 | (code_point & 0x3f));
}

Reading<std::string> FromUtf16(std::string_view bytes, Utf16 order) {
  const Reading<std::string> broken{std::nullopt, "it is broken UTF-16: save it as UTF-8"};
  const size_t high = order == Utf16::kBigEndian ? 0 : 1;
  const auto unit = [bytes, high](size_t i) {
    return uint32_t{static_cast<uint8_t>(bytes[i + high])} << 8 |
           static_cast<uint8_t>(bytes[i + 1 - high]);
  };
  if (bytes.size() % 2 != 0) {
    return broken;
  }
  std::string text;
  for (size_t i = 0; i < bytes.size(); i += 2) {
    const uint32_t first = unit(i);
    if (first < 0xd800 || first > 0xdfff) {
      if (i != 0 || first != 0xfeff) {
        AppendUtf8(first, text);
      }
      continue;
    }
    i += 2;
    const uint32_t second = i < bytes.size() ? unit(i) : 0;
    if (first > 0xdbff || second < 0xdc00 || second > 0xdfff) {
      return broken;
    }
    AppendUtf8(0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00), text);
  }
  return {std::move(text), ""};
}

}  // namespace

bool HasByteOrderMark(std::string_view bytes) {
  return bytes.starts_with(kUtf8Mark) || bytes.starts_with(kLittleEndianMark) ||
         bytes.starts_with(kBigEndianMark);
}

Reading<std::string> DecodeText(std::string_view bytes) {
  if (bytes.starts_with(kUtf32Mark)) {
    return {std::nullopt, "it is UTF-32: save it as UTF-8"};
  }
  if (const Utf16 order = Utf16Of(bytes); order != Utf16::kNo) {
    return FromUtf16(bytes, order);
  }
  if (bytes.starts_with(kUtf8Mark)) {
    bytes.remove_prefix(kUtf8Mark.size());
  }
  if (!IsUtf8(bytes)) {
    return {
        std::nullopt,
        "it is not UTF-8, perhaps Windows-1252 or Latin-1, where other characters have the same "
        "bytes: save it as UTF-8"};
  }
  return {std::string(bytes), ""};
}

std::string_view FirstLine(std::string_view text) {
  return text.substr(0, text.find_first_of("\r\n"));
}

std::string WithUnixLineEnds(std::string_view text) {
  std::string result;
  result.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_return = text[i] == '\r';
    result.push_back(is_return ? '\n' : text[i]);
    i += is_return && text.substr(i + 1).starts_with('\n') ? 1 : 0;
  }
  return result;
}

}  // namespace kvorum
