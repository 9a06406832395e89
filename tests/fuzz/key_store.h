#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "client/common/tls/store_formats.h"

namespace kvorum::fuzz {

// Checks the decoder of key stores. Without a store password, no checksum hides the damage.
inline std::string KeyStoreFault(std::string_view bytes) {
  const std::string key_password = "secret";
  const Reading<tls::StoreContent> store = tls::DecodeStore(bytes, "", &key_password);
  if (!store.value.has_value()) {
    return store.why.empty() ? "refused without a cause" : "";
  }
  const auto has_gap = [](const auto& certificates) {
    return std::ranges::any_of(certificates, [](const auto& one) { return one == nullptr; });
  };
  return std::ranges::any_of(store.value->keys, has_gap, &tls::StoreKey::chain) ||
                 has_gap(store.value->trusted)
             ? "a certificate is null"
             : "";
}

}  // namespace kvorum::fuzz
