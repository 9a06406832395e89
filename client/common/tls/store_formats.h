#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"
#include "client/common/tls/openssl_handles.h"

// Decodes the three formats of Kafka's key stores and trust stores.
namespace kvorum::tls {

inline constexpr char kWrongStorePassword[] = "the password is wrong or missing";

struct StoreKey {
  std::string alias;
  KeyHandle key;
  std::vector<X509Handle> chain;  // leaf first; never empty
};

struct StoreContent {
  std::vector<StoreKey> keys;  // empty unless they were asked for
  // The certificates that Java trusts if this is a trust store.
  std::vector<X509Handle> trusted;
};

// Decodes a store, whose format is detected from `bytes`. Decrypts private keys only if
// `key_password` is not null. An error never contains a password.
Reading<StoreContent> DecodeStore(std::string_view bytes, const std::string& password,
                                  const std::string* key_password);

}  // namespace kvorum::tls
