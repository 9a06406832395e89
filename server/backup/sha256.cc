#include "server/backup/sha256.h"

#include "server/base/check.h"

namespace kvorum::backup {

Sha256::Sha256() : context_(EVP_MD_CTX_new()) {
  const bool is_ready =
      context_ != nullptr && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1;
  KVORUM_CHECK(is_ready, "OpenSSL has no SHA-256");
}

void Sha256::Add(std::string_view bytes) {
  const bool is_added = EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1;
  KVORUM_CHECK(is_added, "SHA-256 of {} more bytes", bytes.size());
}

std::string Sha256::Finish() {
  std::string digest(kDigestBytes, '\0');
  const bool is_done =
      EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(digest.data()),
                         /*s=*/nullptr) == 1;
  KVORUM_CHECK(is_done, "cannot finalize SHA-256");
  return digest;
}

}  // namespace kvorum::backup
