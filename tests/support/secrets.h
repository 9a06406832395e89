#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/escaping.h"
#include "kvorum/v1/config.pb.h"
#include "kvorum/v1/credential.pb.h"

// Credentials and passwords for tests that check for leaks. They share a substring, so that one
// search finds any of them, even if its beginning is cut off.
namespace kvorum {

inline constexpr std::string_view kNobodyMayHear = "nobody-may-hear";

// Returns a request that sets SCRAM keys of 32 bytes, the size of a SHA-256 digest.
inline v1::AlterUserScramCredentialsRequest SetKeysOf(const std::string& user) {
  v1::AlterUserScramCredentialsRequest request;
  auto& upsertion = *request.add_upsertions();
  upsertion.set_user(user);
  upsertion.set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
  upsertion.set_iterations(4'096);
  upsertion.set_salt(fmt::format("salt-{}", kNobodyMayHear));
  upsertion.set_stored_key(fmt::format("stored-key-that-{}!", kNobodyMayHear));
  upsertion.set_server_key(fmt::format("server-key-that-{}!", kNobodyMayHear));
  return request;
}

// Returns a request that sets a secret config for all brokers.
inline v1::AlterConfigsRequest SetSecretConfig(const std::string& name) {
  v1::AlterConfigsRequest request;
  auto& item = *request.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  auto& operation = *item.add_operations();
  operation.set_name(name);
  operation.set_operation(v1::CONFIG_OPERATION_SET);
  operation.set_value(fmt::format("password-{}", kNobodyMayHear));
  return request;
}

// Returns the secret as it appears in `text` (plain, hexadecimal or base64), or an empty string.
inline std::string FindSecret(std::string_view text) {
  const std::string secret(kNobodyMayHear);
  std::vector<std::string> forms = {secret, absl::BytesToHexString(secret)};
  // Base64 encodes groups of three bytes, so each of the three alignments is searched.
  for (size_t skipped = 0; skipped < 3; ++skipped) {
    const size_t size = secret.size() - skipped;
    forms.push_back(absl::Base64Escape(secret.substr(skipped, size - size % 3)));
  }
  for (const std::string& form : forms) {
    if (text.find(form) != std::string_view::npos) {
      return form;
    }
  }
  return "";
}

}  // namespace kvorum
