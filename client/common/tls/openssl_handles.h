#pragma once

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <string_view>

#include "client/common/tls/certificate.h"

namespace kvorum::tls {

template <auto Free>
struct Freer {
  template <typename T>
  void operator()(T* object) const {
    Free(object);
  }
};

using BioHandle = std::unique_ptr<BIO, Freer<&BIO_free_all>>;
using KeyHandle = std::unique_ptr<EVP_PKEY, Freer<&EVP_PKEY_free>>;
using X509Handle = std::unique_ptr<X509, Freer<&X509_free>>;
using NamesHandle = std::unique_ptr<GENERAL_NAMES, Freer<&GENERAL_NAMES_free>>;

// Reads from `text`, which must outlive it.
inline BioHandle ReaderOf(std::string_view text) {
  return BioHandle(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// Returns the contents of `bio`, which must be a BIO_s_mem().
inline std::string TextOf(const BioHandle& bio) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return size > 0 ? std::string(data, static_cast<size_t>(size)) : std::string();
}

// Returns the private key in a PEM text, or null if there is none or it is encrypted. Never prompts
// for a passphrase.
KeyHandle ReadKey(std::string_view pem);

// Converts `time`, capped at the maximum of `Time`. Certificates that never expire use the year
// 9999, which is out of range.
Time TimeOf(const ASN1_TIME* time);

}  // namespace kvorum::tls
