#include "client/common/text/text_decoder.h"

#include <fmt/format.h>

#include <utility>

#include "client/common/text/utf8.h"

namespace kvorum {
namespace {

std::string Latin1ToUtf8(std::string_view bytes) {
  std::string text;
  for (const unsigned char code : bytes) {
    if (code >= 0x80) {
      text += static_cast<char>(0xc0 | code >> 6);
    }
    text += static_cast<char>(code >= 0x80 ? code & 0xbf : code);
  }
  return text;
}

}  // namespace

Reading<std::string> DecodeText(std::string_view bytes, TextEncoding encoding) {
  constexpr std::string_view kMark = "\xef\xbb\xbf";
  bytes.remove_prefix(bytes.starts_with(kMark) ? kMark.size() : 0);
  std::string text = encoding == TextEncoding::kLatin1 ? Latin1ToUtf8(bytes) : std::string(bytes);
  if (!IsUtf8(text) || text.contains('\0')) {
    return {std::nullopt,
            fmt::format("it has invalid bytes or NUL characters; save it as {}",
                        encoding == TextEncoding::kLatin1 ? "ISO 8859-1, not UTF-16" : "UTF-8")};
  }
  return {std::move(text), ""};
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
