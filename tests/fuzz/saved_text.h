#pragma once

#include <string>
#include <string_view>

#include "client/common/text/text_decoder.h"
#include "client/common/text/utf8.h"

namespace kvorum::fuzz {

// Checks the decoder of text files.
inline std::string SavedTextFault(std::string_view bytes) {
  const Reading<std::string> text = DecodeText(bytes);
  if (!text.value.has_value()) {
    return text.why.empty() ? "refused without a cause" : "";
  }
  const std::string lines = WithUnixLineEnds(*text.value);
  if (!IsUtf8(*text.value)) {
    return "read as what is no UTF-8";
  }
  return lines.find('\r') == std::string::npos && FirstLine(lines) == FirstLine(*text.value)
             ? ""
             : "lines end elsewhere than they did";
}

}  // namespace kvorum::fuzz
