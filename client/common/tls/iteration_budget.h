#pragma once

#include <openssl/x509.h>

#include <cstdint>
#include <memory>

#include "client/common/tls/openssl_handles.h"

namespace kvorum::tls {

// Limits the work of deriving keys from passwords, since a store chooses its own iteration counts.
class IterationBudget {
 public:
  bool is_exceeded() const { return left_ < 0; }

  // Both return false if the key must not be derived. A null count stands for 1.
  bool Spend(const ASN1_INTEGER* iterations) {
    const int64_t count = iterations == nullptr ? 1 : ASN1_INTEGER_get(iterations);
    left_ = count < 0 || count > left_ ? -1 : left_ - count;
    return !is_exceeded();
  }
  bool Spend(const X509_ALGOR& algorithm) {
    if (OBJ_obj2nid(algorithm.algorithm) != NID_pbes2) {
      const auto scheme = Unpack<PBEPARAM, &PBEPARAM_free>(ASN1_ITEM_rptr(PBEPARAM), algorithm);
      return scheme != nullptr && Spend(scheme->iter);
    }
    const auto scheme = Unpack<PBE2PARAM, &PBE2PARAM_free>(ASN1_ITEM_rptr(PBE2PARAM), algorithm);
    // Java has no other derivation function either.
    if (scheme == nullptr || OBJ_obj2nid(scheme->keyfunc->algorithm) != NID_id_pbkdf2) {
      return false;
    }
    const auto function =
        Unpack<PBKDF2PARAM, &PBKDF2PARAM_free>(ASN1_ITEM_rptr(PBKDF2PARAM), *scheme->keyfunc);
    return function != nullptr && Spend(function->iter);
  }

 private:
  template <typename T, auto Free>
  static std::unique_ptr<T, Freer<Free>> Unpack(const ASN1_ITEM* type,
                                                const X509_ALGOR& algorithm) {
    return std::unique_ptr<T, Freer<Free>>(
        static_cast<T*>(ASN1_TYPE_unpack_sequence(type, algorithm.parameter)));
  }

  int64_t left_ =
      2'000'000;  // keytool uses 10,000 for each key, for the certificates and for the MAC
};

}  // namespace kvorum::tls
