#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "client/common/tls/certificate.h"
#include "client/common/tls/identity.h"
#include "client/common/tls/issue.h"
#include "client/common/tls/java_trust.h"

namespace kvorum::tls {
namespace {

using std::chrono::days;
using std::chrono::hours;
using std::chrono::system_clock;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

IssuedCertificate MustIssue(const CertificateOrder& order, const IssuedCertificate* issuer) {
  Reading<IssuedCertificate> issued = Issue(order, issuer);
  EXPECT_TRUE(issued.value.has_value()) << issued.why;
  return issued.value.value_or(IssuedCertificate());
}

IssuedCertificate MakeAuthority(const IssuedCertificate* issuer = nullptr,
                                const std::string& name = "a CA") {
  return MustIssue({.common_names = {name}, .is_authority = true}, issuer);
}

std::vector<Certificate> Parse(const std::string& pem) {
  Reading<std::vector<Certificate>> parsed = ParseCertificates(pem);
  EXPECT_TRUE(parsed.value.has_value()) << parsed.why;
  return parsed.value.value_or(std::vector<Certificate>());
}

void Write(const std::string& path, const std::string& text) {
  std::ofstream(path, std::ios::binary) << text;
}

// Provides a folder with a valid identity.
class IdentityTest : public ::testing::Test {
 protected:
  IdentityTest() { EXPECT_EQ(SaveIdentity(directory_, leaf_, authority_.certificate_pem), ""); }
  ~IdentityTest() override { std::filesystem::remove_all(directory_); }

  std::string Why() const { return ReadIdentity(files_).why; }

  const std::string directory_ = ::testing::TempDir() + "identity-" +
                                 ::testing::UnitTest::GetInstance()->current_test_info()->name();
  const IdentityFiles files_ = FilesIn(directory_);
  const IssuedCertificate authority_ = MakeAuthority();
  const IssuedCertificate leaf_ = MustIssue({.common_names = {"broker-7"}}, &authority_);
};

TEST_F(IdentityTest, IsReadAsItWasSaved) {
  const Reading<Identity> identity = ReadIdentity(files_);
  ASSERT_TRUE(identity.value.has_value()) << identity.why;
  EXPECT_EQ(identity.value->leaf().subject, "CN=broker-7");
  EXPECT_EQ(identity.value->authorities.front().subject, "CN=a CA");
  EXPECT_EQ(identity.value->certificate_pem, leaf_.certificate_pem);
  EXPECT_FALSE(identity.value->is_key_open);
}

TEST_F(IdentityTest, KeyIsTheOwnersAlone) {
  struct stat info{};
  ASSERT_EQ(::stat(files_.key.c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0600);
  std::filesystem::permissions(files_.key, std::filesystem::perms::others_read,
                               std::filesystem::perm_options::add);
  EXPECT_TRUE(ReadIdentity(files_).value->is_key_open);
}

TEST_F(IdentityTest, NamesTheFileThatIsMissing) {
  std::filesystem::remove(files_.key);
  EXPECT_EQ(Why(), files_.key + ": No such file or directory");
}

TEST_F(IdentityTest, RefusesTheKeyOfAnotherCertificate) {
  Write(files_.key, authority_.key_pem);
  EXPECT_EQ(Why(), files_.key + ": it does not belong to the certificate in " + files_.certificate);
}

TEST_F(IdentityTest, WantsTheLeafBeforeItsIssuers) {
  Write(files_.certificate, authority_.certificate_pem + leaf_.certificate_pem);
  EXPECT_EQ(Why(), files_.key + ": its certificate must be the first in " + files_.certificate);
}

TEST_F(IdentityTest, AsksNobodyForAPassphrase) {
  Write(files_.key,
        "-----BEGIN ENCRYPTED PRIVATE KEY-----\nMAA=\n-----END ENCRYPTED PRIVATE KEY-----\n");
  EXPECT_THAT(Why(), HasSubstr(files_.key + ": it needs a passphrase"));
}

TEST_F(IdentityTest, RefusesToTrustNobody) {
  Write(files_.authorities, "\n");
  EXPECT_THAT(Why(), HasSubstr(files_.authorities + ": it is empty"));
}

TEST_F(IdentityTest, SaysWhatAFileHoldsInstead) {
  Write(files_.authorities, authority_.key_pem);
  EXPECT_THAT(Why(), HasSubstr("it holds a private key instead"));
  Write(files_.authorities, "0\x82\x01");
  EXPECT_THAT(Why(), HasSubstr("it is DER"));
  Write(files_.authorities, "hello");
  EXPECT_THAT(Why(), HasSubstr("it holds no certificate"));
  std::string damaged = authority_.certificate_pem;
  damaged.insert(damaged.size() / 2, "!");
  Write(files_.authorities, authority_.certificate_pem + damaged);
  EXPECT_THAT(Why(), HasSubstr("certificate 2 in it is damaged"));
  std::filesystem::remove(files_.authorities);
  std::filesystem::create_directory(files_.authorities);
  EXPECT_EQ(Why(), files_.authorities + ": it is a directory");
}

TEST(CertificateTest, SaysItsNamesUsagesAndValidity) {
  CertificateOrder order{.common_names = {"one", "two"},
                         .dns_names = {"*.example.com"},
                         .addresses = {"127.0.0.1", "::1"},
                         .uris = {"spiffe://a/b", "spiffe://c"},
                         .for_servers = false};
  order.not_before = system_clock::from_time_t(1'700'000'000);
  order.not_after = system_clock::from_time_t(4'000'000'000);
  const Certificate certificate = Parse(MustIssue(order, nullptr).certificate_pem).front();
  EXPECT_THAT(certificate.common_names, ElementsAre("one", "two"));
  EXPECT_EQ(certificate.subject, "CN=two,CN=one");
  EXPECT_THAT(certificate.dns_names, ElementsAre("*.example.com"));
  EXPECT_THAT(certificate.addresses, ElementsAre("127.0.0.1", "::1"));
  EXPECT_THAT(certificate.uris, ElementsAre("spiffe://a/b", "spiffe://c"));
  EXPECT_FALSE(certificate.is_authority);
  EXPECT_FALSE(certificate.for_servers);
  EXPECT_TRUE(certificate.for_clients);
  EXPECT_EQ(certificate.not_before, order.not_before);
  EXPECT_EQ(certificate.not_after, order.not_after);
  EXPECT_EQ(TimeText(certificate.not_before), "2023-11-14 22:13 UTC");
}

TEST(CertificateTest, KeepsWhateverIsInACommonName) {
  const std::string name = std::string("a\0b\n,CN=c", 9) + std::string(300, 'x');
  const IssuedCertificate issued = MustIssue({.common_names = {name}}, nullptr);
  EXPECT_THAT(Parse(issued.certificate_pem).front().common_names, ElementsAre(name));
}

TEST(CertificateTest, IsNotIssuedForWhatIsNoName) {
  for (const char* name : {"", "a,URI:b", "a b", "a..b", "-a", "*", "a.*.b", "a\n", "127.0.0.1"}) {
    EXPECT_FALSE(Issue({.dns_names = {name}}, nullptr).value.has_value()) << name;
  }
  EXPECT_EQ(Issue({.addresses = {"1.2.3"}}, nullptr).why, "\"1.2.3\" is not an IP address");
  EXPECT_EQ(Issue({.uris = {"a b"}}, nullptr).why, "\"a b\" is not a URI");
}

TEST(CertificateTest, CoversTheHostsThatItNames) {
  CertificateOrder order{.common_names = {"kvorum"}};
  for (const char* host : {"localhost", "*.example.com", "absolute.test.", "10.0.0.1", "::1"}) {
    EXPECT_TRUE(AddHost(host, order)) << host;
  }
  EXPECT_FALSE(AddHost("a b", order));
  const Certificate certificate = Parse(MustIssue(order, nullptr).certificate_pem).front();
  for (const char* host : {"localhost", "LOCALHOST", "a.example.com", "10.0.0.1", "::1", "[::1]",
                           "localhost.", "a.example.com.", "absolute.test"}) {
    EXPECT_TRUE(CoversHost(certificate, host)) << host;
  }
  for (const char* host :
       {"kvorum", "example.com", "a.b.example.com", "10.0.0.2", "", ".", "localhost.."}) {
    EXPECT_FALSE(CoversHost(certificate, host)) << host;
  }
}

TEST(CertificateTest, JavasWildcardsMatchPartsOfOneLabel) {
  const IssuedCertificate issued =
      MustIssue({.common_names = {"*.name"}, .dns_names = {"*.headless"}}, nullptr);
  Certificate certificate = Parse(issued.certificate_pem).front();
  // Our own CA refuses to issue these names.
  certificate.dns_names.insert(certificate.dns_names.end(), {"kafka-*.*.svc", "last.*", "*"});
  for (const char* host : {"a.headless", "A.Headless", "kafka-0.prod.svc"}) {
    EXPECT_TRUE(CoversHostForJava(certificate, host)) << host;
    EXPECT_FALSE(CoversHost(certificate, host)) << host;
  }
  for (const char* host : {"headless", "a.b.headless", "other-0.prod.svc", "last.one", "a.name"}) {
    EXPECT_FALSE(CoversHostForJava(certificate, host)) << host;
  }
}

TEST(CertificateTest, ItsCommonNameIsAHostOnlyWithoutOtherNames) {
  const IssuedCertificate issued = MustIssue({.common_names = {"kvorum"}}, nullptr);
  EXPECT_TRUE(CoversHost(Parse(issued.certificate_pem).front(), "kvorum"));
}

TEST(CertificateTest, EndsSoonWhenAFifthOrTwoWeeksAreLeft) {
  const Time now = system_clock::now();
  EXPECT_FALSE(EndsSoon({.not_before = now - days(1), .not_after = now + days(1)}, now));
  EXPECT_TRUE(EndsSoon({.not_before = now - days(9), .not_after = now + days(1)}, now));
  EXPECT_FALSE(EndsSoon({.not_before = now - days(365), .not_after = now + days(15)}, now));
  EXPECT_TRUE(EndsSoon({.not_before = now - days(365), .not_after = now + days(13)}, now));
}

class RefusalTest : public ::testing::Test {
 protected:
  std::string Refusal(const std::string& chain, Role role = Role::kServer) const {
    return FindRefusal(Parse(chain), Parse(authority_.certificate_pem), role, system_clock::now());
  }
  std::string RefusalOf(const CertificateOrder& order, Role role = Role::kServer) const {
    return Refusal(MustIssue(order, &authority_).certificate_pem, role);
  }

  const IssuedCertificate authority_ = MakeAuthority();
  const IssuedCertificate between_ = MakeAuthority(&authority_, "between");
};

TEST_F(RefusalTest, IsNotForWhatTheAuthorityIssued) {
  EXPECT_EQ(RefusalOf({}), "");
  EXPECT_EQ(RefusalOf({}, Role::kClient), "");
  const std::string leaf = MustIssue({}, &between_).certificate_pem;
  EXPECT_EQ(Refusal(leaf + between_.certificate_pem), "");
}

TEST_F(RefusalTest, IsNotForWhatATrustedAuthorityBelowTheTopIssued) {
  const std::string leaf = MustIssue({}, &between_).certificate_pem;
  EXPECT_EQ(
      FindRefusal(Parse(leaf), Parse(between_.certificate_pem), Role::kServer, system_clock::now()),
      "");
}

TEST_F(RefusalTest, NamesTheTimes) {
  const Time now = system_clock::now();
  EXPECT_EQ(RefusalOf({.not_before = now - hours(2), .not_after = now - hours(1)}),
            "it has expired: it ended at " + TimeText(now - hours(1)));
  EXPECT_THAT(RefusalOf({.not_before = now + hours(1), .not_after = now + hours(2)}),
              HasSubstr("it is not valid yet: it begins at " + TimeText(now + hours(1))));
}

TEST_F(RefusalTest, NamesTheUsageThatIsMissing) {
  EXPECT_EQ(RefusalOf({.for_clients = false}, Role::kClient),
            "its usages do not include \"client auth\"");
  EXPECT_EQ(RefusalOf({.for_servers = false}), "its usages do not include \"server auth\"");
}

TEST_F(RefusalTest, NamesTheIssuersFault) {
  EXPECT_THAT(Refusal(MustIssue({}, nullptr).certificate_pem), HasSubstr("it is self-signed"));
  EXPECT_THAT(Refusal(MustIssue({}, &between_).certificate_pem), HasSubstr("missing in its file"));
  const IssuedCertificate namesake = MakeAuthority();
  EXPECT_EQ(Refusal(MustIssue({}, &namesake).certificate_pem),
            "its CA has the name of a trusted one, but another key");
  const IssuedCertificate leaf = MustIssue({.common_names = {"leaf"}}, &authority_);
  EXPECT_EQ(Refusal(MustIssue({}, &leaf).certificate_pem + leaf.certificate_pem),
            "its issuer is not a CA");
}

}  // namespace
}  // namespace kvorum::tls
