#include "client/common/text/text_decoder.h"

#include "client/common/text/utf8.h"

namespace kvorum {

Reading<std::string> DecodeText(std::string_view bytes) {
  if (!IsUtf8(bytes) || bytes.find('\0') != std::string_view::npos) {
    return {std::nullopt, "it has invalid bytes or NUL characters; save it as UTF-8"};
  }
  constexpr std::string_view kMark = "\xef\xbb\xbf";
  return {std::string(bytes.substr(bytes.starts_with(kMark) ? kMark.size() : 0)), ""};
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
