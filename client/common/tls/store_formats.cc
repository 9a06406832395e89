#include "client/common/tls/store_formats.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/rc2.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "client/common/tls/iteration_budget.h"

namespace kvorum::tls {
namespace {

constexpr char kWrongKeyPassword[] =
    "the private key cannot be decrypted; check ssl.key.password, or convert the key to AES";
constexpr char kDamagedStore[] = "the store is damaged";
constexpr size_t kMaxStoreKeys = 64;
constexpr size_t kMaxChainLength = 16;
constexpr char kTooManyKeys[] = "it holds more than 64 private keys; remove the unused ones";
constexpr size_t kSha1Bytes = SHA_DIGEST_LENGTH;

using EncryptedKeyHandle = std::unique_ptr<X509_SIG, Freer<&X509_SIG_free>>;

const unsigned char* BytesOf(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string_view ViewOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

// Calls one of OpenSSL's d2i functions. Returns null if `der` is malformed.
template <typename T>
T* FromDer(T* (*decode)(T**, const unsigned char**, long), std::string_view der) {
  const unsigned char* bytes = BytesOf(der);
  return decode(nullptr, &bytes, static_cast<long>(der.size()));
}

// OpenSSL's provider for RC2 is a separate module that may not be installed, but libcrypto itself
// still has these functions. Java encrypted the certificates of PKCS 12 with RC2 until 2021.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
std::optional<std::string> DecryptRc2(const X509_ALGOR& algorithm, std::string_view data,
                                      const std::string& password, int key_bytes) {
  const std::unique_ptr<PBEPARAM, Freer<&PBEPARAM_free>> parameters(static_cast<PBEPARAM*>(
      ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBEPARAM), algorithm.parameter)));
  std::array<unsigned char, 16> key{};
  std::array<unsigned char, RC2_BLOCK> vector{};
  const auto derive = [&](int purpose, int size, unsigned char* out) {
    return PKCS12_key_gen_utf8(
               password.c_str(), -1, parameters->salt->data, parameters->salt->length, purpose,
               static_cast<int>(ASN1_INTEGER_get(parameters->iter)), size, out, EVP_sha1()) == 1;
  };
  if (parameters == nullptr || data.empty() || data.size() % RC2_BLOCK != 0 ||
      !derive(PKCS12_KEY_ID, key_bytes, key.data()) ||
      !derive(PKCS12_IV_ID, RC2_BLOCK, vector.data())) {
    return std::nullopt;
  }
  RC2_KEY schedule;
  RC2_set_key(&schedule, key_bytes, key.data(), key_bytes * 8);
  std::string plain(data.size(), '\0');  // the DER decoder ignores the padding at its end
  RC2_cbc_encrypt(BytesOf(data), reinterpret_cast<unsigned char*>(plain.data()),
                  static_cast<long>(data.size()), &schedule, vector.data(), RC2_DECRYPT);
  return plain;
}
#pragma GCC diagnostic pop

// Decrypts with one of the password-based algorithms of PKCS 5 and PKCS 12.
std::optional<std::string> Decrypt(const X509_ALGOR& algorithm, std::string_view data,
                                   const std::string& password, IterationBudget& budget) {
  if (!budget.Spend(algorithm)) {
    return std::nullopt;
  }
  const int id = OBJ_obj2nid(algorithm.algorithm);
  if (id == NID_pbe_WithSHA1And40BitRC2_CBC || id == NID_pbe_WithSHA1And128BitRC2_CBC) {
    return DecryptRc2(algorithm, data, password, id == NID_pbe_WithSHA1And40BitRC2_CBC ? 5 : 16);
  }
  unsigned char* plain = nullptr;
  int size = 0;
  if (PKCS12_pbe_crypt(&algorithm, password.c_str(), static_cast<int>(password.size()),
                       BytesOf(data), static_cast<int>(data.size()), &plain, &size,
                       /*en_de=*/0) == nullptr) {
    return std::nullopt;
  }
  std::string result(reinterpret_cast<char*>(plain), static_cast<size_t>(size));
  OPENSSL_clear_free(plain, static_cast<size_t>(size));
  return result;
}

KeyHandle KeyOfDer(std::string_view der) { return KeyHandle(FromDer(&d2i_AutoPrivateKey, der)); }

// Returns null if `encrypted` is null or the password is wrong.
KeyHandle DecryptKey(const X509_SIG* encrypted, const std::string& password,
                     IterationBudget& budget) {
  if (encrypted == nullptr) {
    return nullptr;
  }
  const X509_ALGOR* algorithm = nullptr;
  const ASN1_OCTET_STRING* data = nullptr;
  X509_SIG_get0(encrypted, &algorithm, &data);
  return KeyOfDer(Decrypt(*algorithm, ViewOf(data), password, budget).value_or(""));
}

X509Handle Share(const X509Handle& certificate) {
  X509_up_ref(certificate.get());
  return X509Handle(certificate.get());
}

// Returns the certificate of `key` and then its issuers, as far as `all` has them.
std::vector<X509Handle> ChainOf(const KeyHandle& key, const std::vector<X509Handle>& certificates) {
  std::vector<X509Handle> all;
  std::ranges::transform(certificates, std::back_inserter(all), &Share);
  std::vector<X509Handle> chain;
  auto next = std::find_if(all.begin(), all.end(), [&](const X509Handle& certificate) {
    return key != nullptr && X509_check_private_key(certificate.get(), key.get()) == 1;
  });
  while (next != all.end() && chain.size() < kMaxChainLength) {
    chain.push_back(std::move(*next));
    std::erase_if(all, [&](const X509Handle& other) {
      return other == nullptr || X509_cmp(other.get(), chain.back().get()) == 0;
    });
    next = std::find_if(all.begin(), all.end(), [&](const X509Handle& issuer) {
      return X509_check_issued(issuer.get(), chain.back().get()) == X509_V_OK;
    });
  }
  return chain;
}

// Removes the keys that could not be decrypted. Returns false if that was all of them.
bool DropLockedKeys(StoreContent& content) {
  return std::erase_if(content.keys, [](const StoreKey& key) { return key.key == nullptr; }) == 0 ||
         !content.keys.empty();
}

// Gives each key its chain, and drops the keys that have no certificate.
void AddChains(const std::vector<X509Handle>& certificates, StoreContent& content) {
  for (StoreKey& key : content.keys) {
    key.chain = ChainOf(key.key, certificates);
  }
  std::erase_if(content.keys, [](const StoreKey& key) { return key.chain.empty(); });
}

// PEM

// Kafka accepts any white space inside a block, because a properties file drops the line breaks of
// continuation lines.
Reading<StoreContent> DecodePem(std::string_view text, const std::string* key_password,
                                IterationBudget& budget) {
  constexpr std::string_view kBegin = "-----BEGIN ";
  constexpr std::string_view kDashes = "-----";
  StoreContent content;
  std::vector<X509Handle> certificates;
  for (size_t at = text.find(kBegin); at != std::string_view::npos; at = text.find(kBegin)) {
    text.remove_prefix(at + kBegin.size());
    const std::string_view label = text.substr(0, text.find(kDashes));
    text.remove_prefix(std::min(label.size() + kDashes.size(), text.size()));
    std::string base64(text.substr(0, text.find(kDashes)));
    std::erase_if(base64, absl::ascii_isspace);
    std::string der;
    if (!absl::Base64Unescape(base64, &der)) {
      return {{}, "a PEM block is not valid base64"};
    }
    if (label.ends_with("CERTIFICATE")) {
      if (certificates.emplace_back(FromDer(&d2i_X509, der)) == nullptr) {
        return {{}, fmt::format("certificate {} is damaged", certificates.size())};
      }
      content.trusted.push_back(Share(certificates.back()));
    } else if (label.ends_with("PRIVATE KEY") && key_password != nullptr && content.keys.empty()) {
      const bool is_encrypted = label.starts_with("ENCRYPTED");
      content.keys.emplace_back().key =
          is_encrypted ? DecryptKey(EncryptedKeyHandle(FromDer(&d2i_X509_SIG, der)).get(),
                                    *key_password, budget)
                       : KeyOfDer(der);
      if (content.keys.back().key == nullptr) {
        return {{}, is_encrypted ? kWrongKeyPassword : "the private key is damaged"};
      }
    }
  }
  AddChains(certificates, content);
  return {std::move(content), ""};
}

// JKS

std::string Sha1(std::string_view data) {
  std::string digest(kSha1Bytes, '\0');
  SHA1(BytesOf(data), data.size(), reinterpret_cast<unsigned char*>(digest.data()));
  return digest;
}

// Returns a password as Java's characters, which are UTF-16 with the high byte first.
std::string JavaCharacters(const std::string& password) {
  unsigned char* characters = nullptr;
  int size = 0;
  if (OPENSSL_utf82uni(password.c_str(), -1, &characters, &size) == nullptr) {
    return "";
  }
  std::string result(reinterpret_cast<char*>(characters), static_cast<size_t>(size) - 2);
  OPENSSL_clear_free(characters, static_cast<size_t>(size));
  return result;
}

// JKS stores a salt, the key combined with a stream of SHA-1 digests, and a checksum.
KeyHandle DecryptJksKey(std::string_view der, const std::string& password) {
  const EncryptedKeyHandle encrypted(FromDer(&d2i_X509_SIG, der));
  const ASN1_OCTET_STRING* octets = nullptr;
  if (encrypted != nullptr) {
    X509_SIG_get0(encrypted.get(), nullptr, &octets);
  }
  const std::string_view data = octets == nullptr ? "" : ViewOf(octets);
  if (data.size() <= 2 * kSha1Bytes) {
    return nullptr;
  }
  const std::string characters = JavaCharacters(password);
  std::string stream(data.substr(0, kSha1Bytes));
  std::string plain(data.substr(kSha1Bytes, data.size() - 2 * kSha1Bytes));
  for (size_t i = 0; i < plain.size(); ++i) {
    if (i % kSha1Bytes == 0) {
      stream = Sha1(characters + stream);
    }
    plain[i] = static_cast<char>(plain[i] ^ stream[i % kSha1Bytes]);
  }
  return data.ends_with(Sha1(characters + plain)) ? KeyOfDer(plain) : nullptr;
}

// Reads big-endian fields. After the end of the data, it returns empty fields.
class JksFields {
 public:
  explicit JksFields(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  std::string_view Take(uint64_t size) {
    ok_ = ok_ && size <= rest_.size();
    const std::string_view taken = rest_.substr(0, ok_ ? size : 0);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  uint64_t Number(size_t size) {
    uint64_t number = 0;
    for (const char byte : Take(size)) {
      number = number << 8 | static_cast<unsigned char>(byte);
    }
    return number;
  }
  X509Handle Certificate() {
    Take(Number(2));  // the type, which is "X.509"
    X509Handle certificate(FromDer(&d2i_X509, Take(Number(4))));
    ok_ = ok_ && certificate != nullptr;
    return certificate;
  }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

Reading<StoreContent> DecodeJks(std::string_view bytes, const std::string& password,
                                const std::string* key_password) {
  constexpr uint64_t kKeyEntry = 1;
  const std::string_view body = bytes.substr(0, bytes.size() - std::min(bytes.size(), kSha1Bytes));
  JksFields fields(body);
  fields.Take(8);  // the magic number and the version
  StoreContent content;
  for (uint64_t entries = fields.Number(4); entries > 0 && fields.ok(); --entries) {
    const bool is_key = fields.Number(4) == kKeyEntry;
    const std::string alias(fields.Take(fields.Number(2)));
    fields.Take(8);  // the creation time
    const std::string_view key = is_key ? fields.Take(fields.Number(4)) : "";
    std::vector<X509Handle> chain;
    for (uint64_t count = is_key ? fields.Number(4) : 1; count > 0 && fields.ok(); --count) {
      chain.push_back(fields.Certificate());
    }
    if (fields.ok() && !chain.empty()) {
      content.trusted.push_back(Share(chain.front()));
    }
    if (is_key && key_password != nullptr && !chain.empty()) {
      if (content.keys.size() == kMaxStoreKeys) {
        return {{}, kTooManyKeys};
      }
      content.keys.push_back({alias, DecryptJksKey(key, *key_password), std::move(chain)});
    }
  }
  if (!fields.ok()) {
    return {{}, kDamagedStore};
  }
  // Like Java, skip the checksum if there is no password. The phrase is part of the format.
  if (!password.empty() &&
      !bytes.ends_with(Sha1(JavaCharacters(password) + "Mighty Aphrodite" + std::string(body)))) {
    return {{}, kWrongStorePassword};
  }
  if (!DropLockedKeys(content)) {
    return {{}, kWrongKeyPassword};
  }
  return {std::move(content), ""};
}

// PKCS 12

struct BagsFreer {
  void operator()(STACK_OF(PKCS12_SAFEBAG) * bags) const {
    sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
  }
  void operator()(STACK_OF(PKCS7) * safes) const { sk_PKCS7_pop_free(safes, PKCS7_free); }
};
using Bags = std::unique_ptr<STACK_OF(PKCS12_SAFEBAG), BagsFreer>;

// Returns null if the safe cannot be decrypted.
Bags OpenSafe(PKCS7* safe, const std::string& password, IterationBudget& budget) {
  if (OBJ_obj2nid(safe->type) != NID_pkcs7_encrypted) {
    return Bags(safe->d.ptr == nullptr ? nullptr : PKCS12_unpack_p7data(safe));
  }
  const PKCS7_ENC_CONTENT* content =
      safe->d.encrypted == nullptr ? nullptr : safe->d.encrypted->enc_data;
  if (content == nullptr || content->enc_data == nullptr) {
    return nullptr;
  }
  const std::string der =
      Decrypt(*content->algorithm, ViewOf(content->enc_data), password, budget).value_or("");
  const unsigned char* bytes = BytesOf(der);
  return Bags(reinterpret_cast<STACK_OF(PKCS12_SAFEBAG)*>(ASN1_item_d2i(
      nullptr, &bytes, static_cast<long>(der.size()), ASN1_ITEM_rptr(PKCS12_SAFEBAGS))));
}

// Java trusts the certificates that keytool has marked, and those of private keys. It does not
// trust the other certificates of a key's chain.
bool IsTrustedByJava(const PKCS12_SAFEBAG* bag) {
  const std::unique_ptr<ASN1_OBJECT, Freer<&ASN1_OBJECT_free>> mark(
      OBJ_txt2obj("2.16.840.1.113894.746875.1.1", /*no_name=*/1));
  return X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), mark.get(), -1) >= 0 ||
         PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != nullptr;
}

StoreKey KeyOfBag(PKCS12_SAFEBAG* bag, const std::string& password, IterationBudget& budget) {
  StoreKey key;
  if (char* alias = PKCS12_get_friendlyname(bag)) {
    key.alias = absl::AsciiStrToLower(alias);
    OPENSSL_free(alias);
  }
  key.key = PKCS12_SAFEBAG_get_nid(bag) == NID_keyBag
                ? KeyHandle(EVP_PKCS82PKEY(PKCS12_SAFEBAG_get0_p8inf(bag)))
                : DecryptKey(PKCS12_SAFEBAG_get0_pkcs8(bag), password, budget);
  return key;
}

Reading<StoreContent> DecodePkcs12(PKCS12* store, const std::string& password,
                                   const std::string* key_password, IterationBudget& budget) {
  const ASN1_INTEGER* iterations = nullptr;
  PKCS12_get0_mac(nullptr, nullptr, nullptr, &iterations, store);
  if (!password.empty() && PKCS12_mac_present(store) == 1 &&
      (!budget.Spend(iterations) || PKCS12_verify_mac(store, password.c_str(), -1) != 1)) {
    return {{}, kWrongStorePassword};
  }
  const std::unique_ptr<STACK_OF(PKCS7), BagsFreer> safes(PKCS12_unpack_authsafes(store));
  StoreContent content;
  std::vector<X509Handle> certificates;
  for (int i = 0; i < sk_PKCS7_num(safes.get()); ++i) {  // the count is -1 for null
    const Bags bags = OpenSafe(sk_PKCS7_value(safes.get(), i), password, budget);
    if (bags == nullptr) {
      return {{}, password.empty() ? kWrongStorePassword : "its encryption is not supported"};
    }
    for (int j = 0; j < sk_PKCS12_SAFEBAG_num(bags.get()); ++j) {
      PKCS12_SAFEBAG* bag = sk_PKCS12_SAFEBAG_value(bags.get(), j);
      const int type = PKCS12_SAFEBAG_get_nid(bag);
      if (X509Handle certificate{PKCS12_SAFEBAG_get1_cert(bag)}) {
        if (IsTrustedByJava(bag)) {
          content.trusted.push_back(Share(certificate));
        }
        certificates.push_back(std::move(certificate));
      } else if ((type == NID_keyBag || type == NID_pkcs8ShroudedKeyBag) &&
                 key_password != nullptr) {
        if (content.keys.size() == kMaxStoreKeys) {
          return {{}, kTooManyKeys};
        }
        content.keys.push_back(KeyOfBag(bag, *key_password, budget));
      }
    }
  }
  if (!DropLockedKeys(content)) {
    return {{}, kWrongKeyPassword};
  }
  AddChains(certificates, content);
  return {std::move(content), ""};
}

Reading<StoreContent> DecodeByFormat(std::string_view bytes, const std::string& password,
                                     const std::string* key_password, IterationBudget& budget) {
  if (bytes.starts_with("\xfe\xed\xfe\xed")) {
    return DecodeJks(bytes, password, key_password);
  }
  if (const std::unique_ptr<PKCS12, Freer<&PKCS12_free>> store{FromDer(&d2i_PKCS12, bytes)}) {
    return DecodePkcs12(store.get(), password, key_password, budget);
  }
  if (bytes.find("-----BEGIN ") != std::string_view::npos) {
    return DecodePem(bytes, key_password, budget);
  }
  return {{}, "it is not a JKS, PKCS 12 or PEM store; convert it with keytool -importkeystore"};
}

}  // namespace

Reading<StoreContent> DecodeStore(std::string_view bytes, const std::string& password,
                                  const std::string* key_password) {
  constexpr size_t kMaxPasswordBytes = 1'024;  // JKS hashes it once for every 20 bytes of a key
  if (key_password != nullptr && key_password->size() > kMaxPasswordBytes) {
    return {{}, "the password is longer than 1,024 bytes"};
  }
  IterationBudget budget;
  Reading<StoreContent> content = DecodeByFormat(bytes, password, key_password, budget);
  ERR_clear_error();
  if (budget.is_exceeded()) {
    return {{}, "its encryption needs more than 2,000,000 iterations in all; export it with fewer"};
  }
  return content;
}

}  // namespace kvorum::tls
