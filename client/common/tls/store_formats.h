#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/common/tls/openssl_handles.h"

// Decodes the three formats of Kafka's key stores and trust stores.
namespace kvorum::tls {

inline constexpr char kWrongStorePassword[] = "the password is wrong or missing";

struct StoreContent {
  // The first private key and its certificates, leaf first. Both are empty unless it was asked for.
  KeyHandle key;
  std::vector<X509Handle> chain;
  // The certificates that Java trusts if this is a trust store.
  std::vector<X509Handle> trusted;
};

// Decodes a store, whose format is detected from `bytes`. Decrypts a private key only if
// `key_password` is not null. An error never contains a password.
Reading<StoreContent> DecodeStore(std::string_view bytes, const std::string& password,
                                  const std::string* key_password);

}  // namespace kvorum::tls
