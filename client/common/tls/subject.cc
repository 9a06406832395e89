#include "client/common/tls/subject.h"

#include <fmt/format.h>
#include <openssl/asn1.h>
#include <openssl/crypto.h>
#include <openssl/objects.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

namespace kvorum::tls {
namespace {

// The attribute names of RFC 2253, section 2.3.
constexpr auto kAttributeNames = std::to_array<std::pair<int, std::string_view>>({
    {NID_commonName, "CN"},
    {NID_localityName, "L"},
    {NID_stateOrProvinceName, "ST"},
    {NID_organizationName, "O"},
    {NID_organizationalUnitName, "OU"},
    {NID_countryName, "C"},
    {NID_streetAddress, "STREET"},
    {NID_domainComponent, "DC"},
    {NID_userId, "UID"},
});

// Takes ownership of a buffer that OpenSSL allocated. Returns nullopt if `size` reports an error.
std::optional<std::string> TakeBuffer(unsigned char* bytes, int size) {
  std::optional<std::string> text;
  if (size >= 0) {
    text.emplace(reinterpret_cast<const char*>(bytes), static_cast<size_t>(size));
  }
  OPENSSL_free(bytes);
  return text;
}

// Returns nullopt if the value is not of a type that Java prints as text.
std::optional<std::string> AttributeText(const ASN1_STRING* value) {
  constexpr std::array kTextTypes = {V_ASN1_PRINTABLESTRING, V_ASN1_T61STRING, V_ASN1_IA5STRING,
                                     V_ASN1_BMPSTRING, V_ASN1_UTF8STRING};
  if (std::ranges::find(kTextTypes, ASN1_STRING_type(value)) == kTextTypes.end()) {
    return std::nullopt;
  }
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, value);
  return TakeBuffer(utf8, size);
}

std::string AttributeHex(const ASN1_STRING* value) {
  unsigned char* der = nullptr;
  const int size = i2d_ASN1_PRINTABLE(value, &der);
  std::string text = "#";
  for (const char byte : TakeBuffer(der, size).value_or("")) {
    text += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  }
  return text;
}

std::string EscapeAttribute(std::string_view value) {
  constexpr std::string_view kSpecial = ",=+<>#;\"\\";
  constexpr std::string_view kBlank = " \r";
  const size_t first = value.find_first_not_of(kBlank);
  const size_t last = value.find_last_not_of(kBlank);
  std::string text;
  for (size_t i = 0; i < value.size(); ++i) {
    if (value[i] == '\0') {
      text += "\\00";
      continue;
    }
    if (i < first || i > last || kSpecial.find(value[i]) != std::string_view::npos) {
      text += '\\';
    }
    text += value[i];
  }
  return text;
}

std::string FormatAttribute(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  for (const auto& [nid, name] : kAttributeNames) {
    if (nid == OBJ_obj2nid(type)) {
      const std::optional<std::string> text = AttributeText(value);
      return fmt::format("{}={}", name,
                         text.has_value() ? EscapeAttribute(*text) : AttributeHex(value));
    }
  }
  const int size = std::max(OBJ_obj2txt(nullptr, 0, type, /*no_name=*/1), 0);
  std::string oid(static_cast<size_t>(size), '\0');
  OBJ_obj2txt(oid.data(), size + 1, type, /*no_name=*/1);
  return oid + "=" + AttributeHex(value);
}

}  // namespace

std::string KafkaSubjectOf(const Certificate& certificate) {
  const X509_NAME* name = X509_get_subject_name(certificate.parsed.get());
  // The relative names are written last to first, but the attributes within one keep their order.
  std::string subject;
  for (int end = X509_NAME_entry_count(name); end > 0;) {
    const int set = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
    std::string part = FormatAttribute(X509_NAME_get_entry(name, --end));
    while (end > 0 && X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1)) == set) {
      part.insert(0, FormatAttribute(X509_NAME_get_entry(name, --end)) + "+");
    }
    subject += subject.empty() ? part : "," + part;
  }
  return subject;
}

}  // namespace kvorum::tls
