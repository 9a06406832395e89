#include "client/common/scram/scram.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <string_view>

namespace kvorum {
namespace {

constexpr size_t kSaltBytes = 16;

const EVP_MD* HashOf(v1::ScramMechanism mechanism) {
  return mechanism == v1::SCRAM_MECHANISM_SHA_512 ? EVP_sha512() : EVP_sha256();
}

unsigned char* Bytes(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }
const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string Hmac(const EVP_MD* hash, const std::string& key, std::string_view text) {
  std::string result(static_cast<size_t>(EVP_MD_size(hash)), '\0');
  unsigned int size = 0;
  HMAC(hash, key.data(), static_cast<int>(key.size()), Bytes(text), text.size(), Bytes(result),
       &size);
  return result;
}

std::string Digest(const EVP_MD* hash, std::string_view text) {
  std::string result(static_cast<size_t>(EVP_MD_size(hash)), '\0');
  EVP_Digest(text.data(), text.size(), Bytes(result), nullptr, hash, nullptr);
  return result;
}

bool AreEqual(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string SaltPassword(const EVP_MD* hash, const std::string& password, const std::string& salt,
                         int32_t iterations) {
  std::string salted(static_cast<size_t>(EVP_MD_size(hash)), '\0');
  PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), Bytes(salt),
                    static_cast<int>(salt.size()), iterations, hash,
                    static_cast<int>(salted.size()), Bytes(salted));
  return salted;
}

}  // namespace

ScramKeys DeriveScramKeys(v1::ScramMechanism mechanism, const std::string& password,
                          const std::string& salt, int32_t iterations) {
  return KeysOfSaltedPassword(mechanism,
                              SaltPassword(HashOf(mechanism), password, salt, iterations));
}

ScramAnswer AnswerScram(v1::ScramMechanism mechanism, const std::string& password,
                        const std::string& salt, int32_t iterations,
                        const std::string& transcript) {
  const EVP_MD* hash = HashOf(mechanism);
  const std::string salted = SaltPassword(hash, password, salt, iterations);
  const ScramKeys keys = KeysOfSaltedPassword(mechanism, salted);
  const std::string signature = Hmac(hash, keys.stored_key, transcript);
  std::string proof = Hmac(hash, salted, "Client Key");
  for (size_t i = 0; i < proof.size(); ++i) {
    proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  }
  return {proof, Hmac(hash, keys.server_key, transcript)};
}

ScramKeys KeysOfSaltedPassword(v1::ScramMechanism mechanism, const std::string& salted) {
  const EVP_MD* hash = HashOf(mechanism);
  return {Digest(hash, Hmac(hash, salted, "Client Key")), Hmac(hash, salted, "Server Key")};
}

bool IsScramPassword(const v1::UserScramCredentialRecord& stored, const std::string& password) {
  return AreEqual(
      DeriveScramKeys(stored.mechanism(), password, stored.salt(), stored.iterations()).stored_key,
      stored.stored_key());
}

bool IsScramProof(const v1::UserScramCredentialRecord& stored, const std::string& transcript,
                  const std::string& proof) {
  const EVP_MD* hash = HashOf(stored.mechanism());
  std::string client_key = Hmac(hash, stored.stored_key(), transcript);
  if (proof.size() != client_key.size()) {
    return false;
  }
  for (size_t i = 0; i < proof.size(); ++i) {
    client_key[i] = static_cast<char>(client_key[i] ^ proof[i]);
  }
  return AreEqual(Digest(hash, client_key), stored.stored_key());
}

std::string ScramServerSignature(const v1::UserScramCredentialRecord& stored,
                                 const std::string& transcript) {
  return Hmac(HashOf(stored.mechanism()), stored.server_key(), transcript);
}

std::string HmacSha256(const std::string& key, const std::string& text) {
  return Hmac(EVP_sha256(), key, text);
}

bool IsSamePassword(const std::string& expected, const std::string& given) {
  return expected.size() == given.size() &&
         CRYPTO_memcmp(expected.data(), given.data(), given.size()) == 0;
}

std::string DrawSalt() {
  std::string salt(kSaltBytes, '\0');
  return RAND_bytes(Bytes(salt), static_cast<int>(salt.size())) == 1 ? salt : std::string();
}

}  // namespace kvorum
