#pragma once

#include <string>
#include <string_view>

#include "client/common/text/value_parser.h"

namespace kvorum {

// Returns the text of a file without a leading U+FEFF. Fails unless it is UTF-8 without NUL bytes,
// which also rules out UTF-16.
Reading<std::string> DecodeText(std::string_view bytes);

// Returns the text before the first LF, CRLF or CR.
std::string_view FirstLine(std::string_view text);

// Returns `text` with every line ending replaced by '\n'.
std::string WithUnixLineEnds(std::string_view text);

}  // namespace kvorum
