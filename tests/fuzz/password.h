#pragma once

#include "client/common/scram/scram.h"
#include "client/common/text/text_decoder.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// Checks the path from a password file to the SCRAM credentials that a controller stores.
inline std::string PasswordFault(std::string_view bytes) {
  const Reading<std::string> text = DecodeText(bytes);
  if (!text.value.has_value()) {
    return text.why.empty() ? "refused without a cause" : "";
  }
  const std::string password(FirstLine(*text.value));
  const auto keys = [](const std::string& of) {
    return DeriveScramKeys(v1::SCRAM_MECHANISM_SHA_256, of, "salt", 1).stored_key;
  };
  return keys(password) != keys(password + "x") ? "" : "a longer password has the same keys";
}

}  // namespace kvorum::fuzz
