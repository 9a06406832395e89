#pragma once

#include <optional>
#include <string>
#include <string_view>

// Parses the tokens that clients send in SASL PLAIN (RFC 4616) and SCRAM (RFC 5802). Each function
// returns nullopt if the token is malformed or asks to act as another user.
namespace kvorum::kafka {

struct PlainToken {
  std::string user;
  std::string password;
};
std::optional<PlainToken> ParsePlain(std::string_view token);

struct ScramFirstToken {
  std::string user;
  std::string nonce;
  std::string header;  // the GS2 header, which the final token repeats in base64
  std::string bare;    // the rest of the token, which both sides sign
};
// Also refuses channel binding and delegation tokens.
std::optional<ScramFirstToken> ParseScramFirst(std::string_view token);

struct ScramFinalToken {
  std::string header;  // decoded
  std::string nonce;
  std::string proof;  // decoded
  std::string without_proof;
};
std::optional<ScramFinalToken> ParseScramFinal(std::string_view token);

}  // namespace kvorum::kafka
