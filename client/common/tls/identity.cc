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
#include <utility>

#include "client/common/tls/openssl_handles.h"

namespace kvorum::tls {
namespace {

constexpr std::streamsize kMaxFileBytes = 1 << 20;

Reading<std::string> ReadPem(const std::string& path) {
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
  Reading<std::string> text = ReadPem(path);
  if (!text.value.has_value()) {
    return fmt::format("{}: {}", path, text.why);
  }
  pem = *std::move(text.value);
  Reading<std::vector<Certificate>> parsed = ParseCertificates(pem);
  if (!parsed.value.has_value()) {
    return fmt::format("{}: {}", path, parsed.why);
  }
  certificates = *std::move(parsed.value);
  return "";
}

std::string LoadKey(const IdentityFiles& files, Identity& identity) {
  Reading<std::string> text = ReadPem(files.key);
  if (!text.value.has_value()) {
    return fmt::format("{}: {}", files.key, text.why);
  }
  identity.key_pem = *std::move(text.value);
  struct stat info {};
  identity.is_key_open = ::stat(files.key.c_str(), &info) == 0 && (info.st_mode & S_IROTH) != 0;
  const std::string fault = FindKeyFault(identity, files.certificate);
  return fault.empty() ? "" : fmt::format("{}: {}", files.key, fault);
}

void EncodeAgain(Identity& identity) {
  const BioHandle certificates(BIO_new(BIO_s_mem()));
  for (const Certificate& certificate : identity.chain) {
    PEM_write_bio_X509(certificates.get(), certificate.parsed.get());
  }
  const BioHandle key(BIO_new(BIO_s_mem()));
  PEM_write_bio_PKCS8PrivateKey(key.get(), ReadKey(identity.key_pem).get(), nullptr, nullptr, 0,
                                nullptr, nullptr);
  identity.certificate_pem = TextOf(certificates);
  identity.key_pem = TextOf(key);
}

}  // namespace

KeyHandle ReadKey(std::string_view pem) {
  const BioHandle bio = ReaderOf(pem);
  const auto ask_nobody = [](char*, int, int, void*) { return -1; };
  KeyHandle key(PEM_read_bio_PrivateKey(bio.get(), nullptr, ask_nobody, nullptr));
  ERR_clear_error();
  return key;
}

IdentityFiles FilesIn(const std::string& directory) {
  const std::filesystem::path folder(directory);
  return {folder / "tls.crt", folder / "tls.key", folder / "ca.crt"};
}

std::string StampOf(const IdentityFiles& files) {
  std::string stamp;
  for (const std::string& path : {files.certificate, files.key, files.authorities}) {
    struct stat info {};
    if (::stat(path.c_str(), &info) == 0) {
      stamp += fmt::format("{}:{}:{}:{}.{:09d}", info.st_dev, info.st_ino, info.st_size,
                           info.st_ctim.tv_sec, info.st_ctim.tv_nsec);
    }
    stamp += '/';
  }
  return stamp;
}

Reading<Identity> ReadIdentity(const IdentityFiles& files) {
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
  std::vector<Certificate> issuers = identity.authorities;
  issuers.insert(issuers.end(), identity.chain.begin() + 1, identity.chain.end());
  identity.revocations = ParseRevocations(identity.authorities_pem, issuers);
  return {std::move(identity), ""};
}

Verification VerifyPeer(const Identity& own, const std::vector<Certificate>& chain, Role role,
                        Time now) {
  Verification result = Verify(chain, own.authorities, role, now);
  if (result.refusal.empty()) {
    result.refusal = FindRevoked(result.path, own.revocations);
  }
  return result;
}

}  // namespace kvorum::tls
