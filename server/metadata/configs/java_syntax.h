#pragma once

#include <string_view>

// Kafka brokers parse some config values with Java's library. These functions accept the commonly
// used part of each syntax, and nothing that Java rejects.
namespace kvorum {

// Returns true for an unsigned ISO 8601 duration in days, hours, minutes and seconds, like
// "P1DT2H".
bool IsJavaDuration(std::string_view text);

// Returns true for a regular expression of at most 1,000 bytes. Look-behind, named groups, back
// references, numeric escapes, Unicode properties and nested character classes are not accepted.
bool IsJavaPattern(std::string_view text);

}  // namespace kvorum
