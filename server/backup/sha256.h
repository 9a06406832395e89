#pragma once

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <string_view>

namespace kvorum::backup {

inline constexpr size_t kDigestBytes = 32;

// Computes a SHA-256 incrementally. Not thread-safe.
class Sha256 {
 public:
  Sha256();

  void Add(std::string_view bytes);
  // Returns the digest. Must be called once, as the last call.
  std::string Finish();

 private:
  struct Free {
    void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
  };

  std::unique_ptr<EVP_MD_CTX, Free> context_;
};

}  // namespace kvorum::backup
