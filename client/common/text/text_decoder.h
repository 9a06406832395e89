#pragma once

#include <string>
#include <string_view>

#include "client/common/text/value_parser.h"

namespace kvorum {

// Returns true if `bytes` starts with a byte-order mark.
bool HasByteOrderMark(std::string_view bytes);

// Converts UTF-8 or UTF-16 text, with or without a byte-order mark, to UTF-8 without one. Line
// endings are preserved. Other input is rejected with a guess at its encoding.
Reading<std::string> DecodeText(std::string_view bytes);

// Returns the text before the first LF, CRLF or CR.
std::string_view FirstLine(std::string_view text);

// Returns `text` with every line ending replaced by '\n'.
std::string WithUnixLineEnds(std::string_view text);

}  // namespace kvorum
