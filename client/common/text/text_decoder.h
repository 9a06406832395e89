#pragma once

#include <string>
#include <string_view>

#include "client/common/text/value_parser.h"

namespace kvorum {

// True if `bytes` say by a mark at their beginning that they are text, and in which encoding.
bool HasByteOrderMark(std::string_view bytes);

// The text of a file as UTF-8, without a byte-order mark: UTF-16 is converted, with or without a
// mark. Line ends stay as they are. What is neither is refused, with the encoding it may have.
Reading<std::string> DecodeText(std::string_view bytes);

// Up to the first line end, be it of Unix, Windows or an old Macintosh.
std::string_view FirstLine(std::string_view text);

// With '\n' for every line end.
std::string WithUnixLineEnds(std::string_view text);

}  // namespace kvorum
