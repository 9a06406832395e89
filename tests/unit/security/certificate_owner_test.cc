#include "server/security/certificate_owner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/x509.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/common/tls/issue.h"
#include "client/common/tls/subject.h"
#include "server/rpc/transport/callers.h"

namespace kvorum::rpc {
namespace {

using ::testing::HasSubstr;

tls::Certificate MakeCertificate(tls::CertificateOrder order) {
  const Reading<tls::IssuedCertificate> issued = tls::Issue(order, nullptr);
  EXPECT_TRUE(issued.value.has_value()) << issued.why;
  return tls::ParseCertificates(issued.value->certificate_pem).value->front();
}

CertificateOwner OwnerOfName(const std::string& common_name,
                             const SecuritySettings& settings = {}) {
  Reading<CertificateOwner> owner =
      OwnerOf(MakeCertificate({.common_names = {common_name}}), settings);
  EXPECT_TRUE(owner.value.has_value()) << common_name << ": " << owner.why;
  return owner.value.value_or(CertificateOwner());
}

std::string WhyNobody(tls::CertificateOrder order, const SecuritySettings& settings = {}) {
  const Reading<CertificateOwner> owner = OwnerOf(MakeCertificate(std::move(order)), settings);
  return owner.value.has_value() ? "" : owner.why;
}

TEST(CertificateOwnerTest, TheCommonNameIsThePrincipal) {
  const CertificateOwner alice = OwnerOfName("alice");
  EXPECT_EQ(alice.principal, "User:alice");
  EXPECT_FALSE(alice.broker_id.has_value());
  EXPECT_FALSE(alice.is_controller);
  EXPECT_FALSE(alice.is_super_user);
}

TEST(CertificateOwnerTest, NamesOfBrokersAndControllersCarryTheirIds) {
  EXPECT_EQ(OwnerOfName("broker-7").broker_id, BrokerId(7));
  EXPECT_EQ(OwnerOfName("broker-0").broker_id, BrokerId(0));
  EXPECT_EQ(OwnerOfName("controller-3").node_id, NodeId(3));
  EXPECT_TRUE(OwnerOfName("controller-3").is_controller);
}

TEST(CertificateOwnerTest, WhatOnlyLooksLikeAnIdIsAnOrdinaryName) {
  for (const std::string name :
       {"broker-07", "broker--1", "broker-+1", "broker-", "broker-99999999999", "broker-7 ",
        "broker-0x7", "broker-7a", "controller-*", "controller-01", "controller-"}) {
    const CertificateOwner owner = OwnerOfName(name);
    EXPECT_EQ(owner.principal, "User:" + name);
    EXPECT_FALSE(owner.broker_id.has_value()) << name;
    EXPECT_FALSE(owner.is_controller) << name;
  }
}

TEST(CertificateOwnerTest, ControllersMayShareOneCertificate) {
  SecuritySettings settings;
  settings.controller_principal = "User:kvorum";
  const CertificateOwner owner = OwnerOfName("kvorum", settings);
  EXPECT_TRUE(owner.is_controller);
  EXPECT_FALSE(owner.node_id.has_value());
  EXPECT_FALSE(OwnerOfName("controller-1", settings).is_controller);
}

TEST(CertificateOwnerTest, TheFieldMustBeThereOnce) {
  EXPECT_THAT(WhyNobody({}), HasSubstr("one common-name, and has 0"));
  EXPECT_THAT(WhyNobody({.common_names = {"alice", "admin"}}),
              HasSubstr("one common-name, and has 2"));
  SecuritySettings settings;
  settings.principal_source = PrincipalSource::kUri;
  EXPECT_THAT(
      WhyNobody({.common_names = {"admin"}, .uris = {"spiffe://a/x", "spiffe://a/y"}}, settings),
      HasSubstr("one uri, and has 2"));
  EXPECT_THAT(WhyNobody({.common_names = {"admin"}}, settings), HasSubstr("one uri, and has 0"));
}

TEST(CertificateOwnerTest, NamesThatWouldMislead) {
  for (const std::string& name :
       {std::string("*"), std::string("ANONYMOUS"), std::string("a\nb"), std::string(250, 'x'),
        std::string(300, 'x'), std::string("a\0b", 3)}) {
    EXPECT_NE(WhyNobody({.common_names = {name}}), "") << name;
  }
}

TEST(CertificateOwnerTest, TheFirstRuleThatMatchesTheWholeNameCounts) {
  SecuritySettings settings;
  settings.principal_source = PrincipalSource::kDns;
  settings.principal_map = {
      {"*.ops.example.com", "User:*"}, {"*.example.com", "User:guest"}, {"odd", "User:*"}};
  settings.super_users = {"User:admin"};
  const auto principal_of = [&](const std::string& name) {
    return OwnerOf(MakeCertificate({.dns_names = {name}}), settings);
  };
  EXPECT_EQ(principal_of("admin.ops.example.com").value->principal, "User:admin");
  EXPECT_TRUE(principal_of("admin.ops.example.com").value->is_super_user);
  EXPECT_EQ(principal_of("admin.example.com").value->principal, "User:guest");
  EXPECT_EQ(principal_of("admin.ops.example.com.evil.org").value->principal,
            "User:admin.ops.example.com.evil.org");
  EXPECT_THAT(principal_of("*.ops.example.com").why, HasSubstr("principal-map"));
}

TEST(CertificateOwnerTest, TheWholeSubjectIsAName) {
  SecuritySettings settings;
  settings.principal_source = PrincipalSource::kSubject;
  EXPECT_EQ(OwnerOfName("alice", settings).principal, "User:CN=alice");
}

TEST(CallersTest, ANodeLearnsWhyOthersWillRefuseIt) {
  const Callers callers({});
  const auto fault_of = [&](const std::string& name, std::optional<NodeId> id) {
    return callers.FindOwnFault(MakeCertificate({.common_names = {name}}), id);
  };
  EXPECT_EQ(fault_of("controller-1", NodeId(1)), "");
  EXPECT_EQ(fault_of("controller-1", std::nullopt), "");
  EXPECT_THAT(fault_of("controller-1", NodeId(2)), HasSubstr("may not act as node 2"));
  EXPECT_THAT(fault_of("broker-1", NodeId(1)), HasSubstr("User:broker-1 is not a controller"));
}

TEST(CallersTest, AddressesAreThoseOfHosts) {
  EXPECT_EQ(AddressOf("ipv4:10.0.0.1:1234"), "10.0.0.1");
  EXPECT_EQ(AddressOf("ipv6:%5B::1%5D:1234"), "::1");
  EXPECT_EQ(AddressOf("ipv6:[fe80::1%252]:1234"), "fe80::1%2");
  EXPECT_EQ(AddressOf(""), "");
}

// Returns a certificate that has only a subject. A type that starts with '+' joins the relative
// name before it.
tls::Certificate WithSubject(const std::vector<std::pair<std::string, std::string>>& attributes) {
  tls::Certificate certificate;
  certificate.parsed.reset(X509_new(), X509_free);
  for (const auto& [type, value] : attributes) {
    const bool joins = type.starts_with('+');
    EXPECT_EQ(X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate.parsed.get()),
                                         type.substr(joins ? 1 : 0).c_str(), MBSTRING_UTF8,
                                         reinterpret_cast<const unsigned char*>(value.c_str()), -1,
                                         -1, joins ? -1 : 0),
              1);
  }
  return certificate;
}

// The expected strings are the output of X500Principal.getName() in OpenJDK 17.
TEST(CertificateOwnerTest, ASubjectIsFormattedAsInKafka) {
  const auto format = [](const std::vector<std::pair<std::string, std::string>>& attributes) {
    return tls::KafkaSubjectOf(WithSubject(attributes));
  };
  EXPECT_EQ(format({{"O", "Müller GmbH"}, {"CN", "Jürgen"}}), "CN=Jürgen,O=Müller GmbH");
  EXPECT_EQ(format({{"C", "DE"},
                    {"ST", "s"},
                    {"L", "l"},
                    {"street", "Main 1"},
                    {"DC", "example"},
                    {"UID", "u"},
                    {"OU", "ops"},
                    {"CN", "a"}}),
            "CN=a,OU=ops,UID=u,DC=example,STREET=Main 1,L=l,ST=s,C=DE");
  EXPECT_EQ(format({{"CN", "a"}, {"emailAddress", "a@b.c"}, {"serialNumber", "42"}}),
            "2.5.4.5=#13023432,1.2.840.113549.1.9.1=#16056140622e63,CN=a");
  EXPECT_EQ(format({{"O", "a, b+c"}, {"CN", R"(#x=y#<z>;"q"\)"}}),
            R"(CN=\#x\=y\#\<z\>\;\"q\"\\,O=a\, b\+c)");
  EXPECT_EQ(format({{"CN", "  pad ded  "}}), R"(CN=\ \ pad ded\ \ )");
  EXPECT_EQ(format({{"O", "o"}, {"CN", "a"}, {"+OU", "b"}, {"+UID", "c"}}), "CN=a+OU=b+UID=c,O=o");
}

TEST(CertificateOwnerTest, SettingsMayUseEitherSpellingOfASubject) {
  SecuritySettings settings;
  settings.principal_source = PrincipalSource::kSubject;
  EXPECT_EQ(OwnerOfName("alice", settings).principal_alias, "");
  const CertificateOwner owner = OwnerOfName("Jürgen", settings);
  EXPECT_EQ(owner.principal, "User:CN=Jürgen");
  EXPECT_EQ(owner.principal_alias, R"(User:CN=J\C3\BCrgen)");
  for (const std::string& spelling : {owner.principal, owner.principal_alias}) {
    settings.super_users = {spelling};
    settings.principal_map = {};
    EXPECT_TRUE(OwnerOfName("Jürgen", settings).is_super_user) << spelling;
    settings.principal_map = {{spelling.substr(5), "User:j"}, {"*", "User:other"}};
    EXPECT_EQ(OwnerOfName("Jürgen", settings).principal, "User:j") << spelling;
  }
}

}  // namespace
}  // namespace kvorum::rpc
