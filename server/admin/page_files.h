#pragma once

#include <string_view>

namespace kvorum {

// The files of `files/`, as they are.
extern const std::string_view kPageHtml;
extern const std::string_view kPageScript;
extern const std::string_view kPageStyle;

}  // namespace kvorum
