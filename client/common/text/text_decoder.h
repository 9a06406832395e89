#pragma once

#include <string>
#include <string_view>

#include "client/common/text/value_parser.h"

namespace kvorum {

enum class TextEncoding { kUtf8, kLatin1 };

// Returns the text of a file in UTF-8, without a leading byte order mark of UTF-8. Fails if the
// file is invalid in `encoding` or has NUL bytes, which also rules out UTF-16.
Reading<std::string> DecodeText(std::string_view bytes,
                                TextEncoding encoding = TextEncoding::kUtf8);

// Returns the text before the first LF, CRLF or CR.
std::string_view FirstLine(std::string_view text);

// Returns `text` with every line ending replaced by '\n'.
std::string WithUnixLineEnds(std::string_view text);

}  // namespace kvorum
