#include "client/common/tls/identity.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>
#include <tuple>
#include <utility>

#include "client/common/tls/java_trust.h"
#include "client/common/tls/openssl_handles.h"
#include "client/common/tls/pem_text.h"
#include "client/common/tls/store_formats.h"

namespace kvorum::tls {
namespace {

constexpr std::streamsize kMaxFileBytes = 1 << 20;

Reading<std::string> ReadFile(const std::string& path) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  std::string text(kMaxFileBytes, '\0');
  if (!file.is_open() || std::filesystem::is_directory(path)) {
    return {{}, errno == 0 ? "it is a directory" : std::generic_category().message(errno)};
  }
  file.read(text.data(), kMaxFileBytes);
  text.resize(static_cast<size_t>(file.gcount()));
  if (file.bad()) {
    return {{}, "it cannot be read"};
  }
  if (std::ssize(text) == kMaxFileBytes) {
    return {{}, "it is too large for certificates"};
  }
  // OpenSSL silently skips a block that follows a byte-order mark in a concatenated file.
  constexpr std::string_view kMarkedBlock = "\xef\xbb\xbf-----BEGIN";
  for (size_t at = 0; (at = text.find(kMarkedBlock, at)) != std::string::npos;) {
    text.erase(at, kMarkedBlock.find('-'));
  }
  return {std::move(text), ""};
}

bool Belongs(const KeyHandle& key, const Certificate& certificate) {
  const bool belongs = X509_check_private_key(certificate.parsed.get(), key.get()) == 1;
  ERR_clear_error();
  return belongs;
}

std::string FindKeyFault(const Identity& identity, const std::string& certificate_path) {
  if (identity.key_pem.find("ENCRYPTED") != std::string::npos) {
    return "it needs a passphrase, which is not supported; decrypt it with openssl pkey";
  }
  const KeyHandle key = ReadKey(identity.key_pem);
  if (key == nullptr) {
    return "it holds no private key (PEM)";
  }
  if (Belongs(key, identity.leaf())) {
    return "";
  }
  const bool is_below = std::any_of(identity.chain.begin(), identity.chain.end(),
                                    [&](const Certificate& other) { return Belongs(key, other); });
  return is_below ? fmt::format("its certificate must be the first in {}", certificate_path)
                  : fmt::format("it does not belong to the certificate in {}", certificate_path);
}

// Each loader returns an error message with the path, or an empty string on success.
std::string LoadCertificates(const std::string& path, std::string& pem,
                             std::vector<Certificate>& certificates) {
  Reading<std::string> text = ReadFile(path);
  if (!text.value.has_value()) {
    return fmt::format("{}: {}", path, text.why);
  }
  pem = NormalizePem(*text.value);  // gRPC reads this text too
  Reading<std::vector<Certificate>> parsed = ParseCertificates(pem);
  if (!parsed.value.has_value()) {
    return fmt::format("{}: {}", path, parsed.why);
  }
  certificates = *std::move(parsed.value);
  return "";
}

std::string LoadKey(const IdentityFiles& files, Identity& identity) {
  Reading<std::string> text = ReadFile(files.key);
  if (!text.value.has_value()) {
    return fmt::format("{}: {}", files.key, text.why);
  }
  identity.key_pem = *std::move(text.value);
  struct stat info{};
  identity.is_key_open = ::stat(files.key.c_str(), &info) == 0 && (info.st_mode & S_IROTH) != 0;
  const std::string fault = FindKeyFault(identity, files.certificate);
  return fault.empty() ? "" : fmt::format("{}: {}", files.key, fault);
}

std::string PemOfKey(const KeyHandle& key) {
  const BioHandle pem(BIO_new(BIO_s_mem()));
  PEM_write_bio_PKCS8PrivateKey(pem.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  return TextOf(pem);
}

std::string PemOfAll(const std::vector<X509Handle>& certificates) {
  const BioHandle pem(BIO_new(BIO_s_mem()));
  for (const X509Handle& certificate : certificates) {
    PEM_write_bio_X509(pem.get(), certificate.get());
  }
  return TextOf(pem);
}

void EncodeAgain(Identity& identity) {
  identity.certificate_pem = ChainAsPem(identity.chain);
  identity.key_pem = PemOfKey(ReadKey(identity.key_pem));
}

// Opens a key store, or a trust store if `key_password` is null.
Reading<StoreContent> OpenStore(const Store& store, const std::string* key_password) {
  const Reading<std::string> bytes =
      store.path.empty() ? Reading<std::string>{store.text, ""} : ReadFile(store.path);
  Reading<StoreContent> content = {{}, bytes.why};
  if (bytes.value.has_value()) {
    content = DecodeStore(*bytes.value, store.password, key_password);
  }
  const bool is_key_store = key_password != nullptr;
  if (content.why == kWrongStorePassword) {
    content.why +=
        is_key_store ? "; check ssl.keystore.password" : "; check ssl.truststore.password";
  } else if (content.value.has_value() && is_key_store && content.value->keys.empty()) {
    content = {{}, "it holds no private key with its certificate"};
  } else if (content.value.has_value() && !is_key_store && content.value->trusted.empty()) {
    content = {{}, "it holds no trusted certificate; add one with keytool -importcert"};
  }
  if (!content.value.has_value()) {
    const std::string path = store.path.empty() ? "" : fmt::format(" ({})", store.path);
    content.why = fmt::format("{}{}: {}", store.origin, path, content.why);
  }
  return content;
}

// Returns the CA bundle of the operating system. OpenSSL's default is wrong if the library was
// built for another distribution.
std::string SystemAuthoritiesPath() {
  for (const char* path : {X509_get_default_cert_file(), "/etc/pki/tls/certs/ca-bundle.crt"}) {
    if (std::error_code ignored; std::filesystem::exists(path, ignored)) {
      return path;
    }
  }
  return "/etc/ssl/certs/ca-certificates.crt";
}

void AddRevocations(std::string_view pem, Identity& identity) {
  std::vector<Certificate> issuers = identity.authorities;
  issuers.insert(issuers.end(), identity.chain.begin() + 1, identity.chain.end());
  identity.revocations = ParseRevocations(pem, issuers);
}

std::vector<Certificate> CertificatesOf(const std::vector<X509Handle>& all) {
  std::vector<Certificate> certificates;
  for (const X509Handle& one : all) {
    certificates.push_back(CertificateOf(one.get()));
  }
  return certificates;
}

// Java chooses a key for each handshake. This chooses one for all: a key that the trust store
// accepts, and among those the one that a Java server presents.
const StoreKey& ChooseKey(const std::vector<StoreKey>& keys,
                          const std::vector<X509Handle>& trusted) {
  const std::vector<Certificate> authorities = CertificatesOf(trusted);
  const auto rank = [&](const StoreKey& key) {
    const auto is_valid = [&](Role role) {
      return VerifyAsJava(CertificatesOf(key.chain), authorities, role,
                          std::chrono::system_clock::now())
          .refusal.empty();
    };
    uint32_t hash = 0;  // Java's default key manager iterates over a HashMap of aliases
    for (const char letter : key.alias) {
      hash = 31 * hash + static_cast<unsigned char>(letter);
    }
    return std::tuple(!is_valid(Role::kClient), !is_valid(Role::kServer),
                      EVP_PKEY_is_a(key.key.get(), "EC") == 0, (hash ^ hash >> 16) % 16);
  };
  return *std::ranges::min_element(keys, {}, rank);
}

Reading<Identity> IdentityOfStores(const Stores& stores) {
  Reading<StoresAsPem> pem = ReadStores(stores);
  if (!pem.value.has_value()) {
    return {{}, pem.why};
  }
  auto chain = ParseCertificates(pem.value->certificate_pem);
  auto authorities = ParseCertificates(pem.value->authorities_pem);
  if (!chain.value.has_value() || !authorities.value.has_value()) {
    return {{}, stores.keys.origin + " is not set"};
  }
  Identity identity;
  identity.certificate_pem = std::move(pem.value->certificate_pem);
  identity.key_pem = std::move(pem.value->key_pem);
  identity.authorities_pem = std::move(pem.value->authorities_pem);
  identity.chain = *std::move(chain.value);
  identity.authorities = *std::move(authorities.value);
  identity.follows_java = true;
  if (!stores.revocation_file.empty()) {
    const Reading<std::string> lists = ReadFile(stores.revocation_file);
    AddRevocations(lists.value.value_or(""), identity);
    if (!identity.revocations.fault.empty() ||
        (identity.revocations.lists.empty() && identity.revocations.other_lists.empty())) {
      const std::string why = lists.why + identity.revocations.fault;
      return {{},
              fmt::format("{}: {}", stores.revocation_file,
                          why.empty() ? "it holds no revocation list (PEM)" : why)};
    }
    const BioHandle text(BIO_new(BIO_s_mem()));
    for (const RevocationList& list : identity.revocations.lists) {
      PEM_write_bio_X509_CRL(text.get(), list.parsed.get());
    }
    for (const std::shared_ptr<X509_CRL>& list : identity.revocations.other_lists) {
      PEM_write_bio_X509_CRL(text.get(), list.get());
    }
    identity.authorities_pem += TextOf(text);
  }
  return {std::move(identity), ""};
}

}  // namespace

KeyHandle ReadKey(std::string_view pem) {
  const BioHandle bio = ReaderOf(pem);
  const auto ask_nobody = [](char*, int, int, void*) { return -1; };
  KeyHandle key(PEM_read_bio_PrivateKey(bio.get(), nullptr, ask_nobody, nullptr));
  ERR_clear_error();
  return key;
}

std::string ChainAsPem(const std::vector<Certificate>& chain) {
  const BioHandle pem(BIO_new(BIO_s_mem()));
  for (const Certificate& certificate : chain) {
    PEM_write_bio_X509(pem.get(), certificate.parsed.get());
  }
  return chain.empty() ? "" : TextOf(pem);
}

IdentityFiles FilesIn(const std::string& directory) {
  const std::filesystem::path folder(directory);
  return {folder / "tls.crt", folder / "tls.key", folder / "ca.crt"};
}

IdentityFiles FilesOf(const Stores& stores) {
  const auto name = [](const Store& store) {
    return store.path.empty() ? store.origin : store.path;
  };
  return {name(stores.keys), name(stores.keys), name(stores.trusted), stores};
}

Reading<StoresAsPem> ReadStores(const Stores& stores) {
  StoresAsPem pem;
  Reading<StoreContent> keys;
  if (!stores.keys.empty()) {
    keys = OpenStore(stores.keys,
                     stores.key_password.empty() ? &stores.keys.password : &stores.key_password);
    if (!keys.value.has_value()) {
      return {{}, keys.why};
    }
  }
  Store trusted = stores.trusted;
  if (trusted.empty()) {
    trusted.path = SystemAuthoritiesPath();
    trusted.origin += " is not set, so the system's CAs apply";
  }
  const Reading<StoreContent> authorities = OpenStore(trusted, nullptr);
  if (!authorities.value.has_value()) {
    return {{}, authorities.why};
  }
  if (keys.value.has_value()) {
    const StoreKey& key = ChooseKey(keys.value->keys, authorities.value->trusted);
    pem.certificate_pem = PemOfAll(key.chain);
    pem.key_pem = PemOfKey(key.key);
  }
  pem.authorities_pem = PemOfAll(authorities.value->trusted);
  return {std::move(pem), ""};
}

std::string StampOf(const IdentityFiles& files) {
  std::string stamp;
  for (const std::string& path : {files.certificate, files.key, files.authorities}) {
    struct stat info{};
    if (::stat(path.c_str(), &info) == 0) {
      stamp += fmt::format("{}:{}:{}:{}.{:09d}", info.st_dev, info.st_ino, info.st_size,
                           info.st_ctim.tv_sec, info.st_ctim.tv_nsec);
    }
    stamp += '/';
  }
  return stamp;
}

Reading<Identity> ReadIdentity(const IdentityFiles& files) {
  if (files.stores.has_value()) {
    return IdentityOfStores(*files.stores);
  }
  if (files.certificate.empty() || files.key.empty() || files.authorities.empty()) {
    return {{}, "no file is named for the certificate, for its key or for the trusted CA"};
  }
  Identity identity;
  std::string fault = LoadCertificates(files.certificate, identity.certificate_pem, identity.chain);
  if (fault.empty()) {
    fault = LoadKey(files, identity);
  }
  if (fault.empty()) {
    fault = LoadCertificates(files.authorities, identity.authorities_pem, identity.authorities);
  }
  if (!fault.empty()) {
    return {{}, std::move(fault)};
  }
  EncodeAgain(identity);
  AddRevocations(identity.authorities_pem, identity);
  return {std::move(identity), ""};
}

bool NamesHost(const Identity& own, const Certificate& certificate, const std::string& host) {
  return own.follows_java ? CoversHostForJava(certificate, host) : CoversHost(certificate, host);
}

Verification VerifyPeer(const Identity& own, const std::vector<Certificate>& chain, Role role,
                        Time now) {
  Verification result = own.follows_java ? VerifyAsJava(chain, own.authorities, role, now)
                                         : Verify(chain, own.authorities, role, now);
  if (result.refusal.empty()) {
    result.refusal = FindRevoked(result.path, own.revocations);
  }
  return result;
}

}  // namespace kvorum::tls
