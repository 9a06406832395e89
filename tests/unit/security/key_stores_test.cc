#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "client/common/tls/identity.h"
#include "client/common/tls/store_formats.h"
#include "server/security/certificate_folder.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"
#include "tests/unit/security/controller_files.h"

namespace kvorum::tls {
namespace {

using ::testing::HasSubstr;

class KeyStores : public ::testing::Test {
 protected:
  // Runs a shell command in the folder of the certificate `node`.
  void Shell(const std::string& command) const {
    const auto result = testing::RunCommand({"/bin/sh", "-c", "cd " + folder_ + " && " + command});
    ASSERT_EQ(result.exit_code, 0) << command << "\n" << result.output;
  }
  Store StoreIn(const std::string& name, const std::string& password) const {
    return {.origin = "key", .path = folder_ + "/" + name, .text = "", .password = password};
  }
  static std::string FaultOf(const Stores& stores) { return ReadIdentity(FilesOf(stores)).why; }

  void ExpectOwnIdentity(const Stores& stores, size_t chain_size) const {
    const Identity expected = *ReadIdentity(FilesIn(folder_)).value;
    const Reading<Identity> found = ReadIdentity(FilesOf(stores));
    ASSERT_TRUE(found.value.has_value()) << found.why;
    EXPECT_EQ(found.value->chain.size(), chain_size);
    EXPECT_TRUE(AreSame(found.value->leaf(), expected.leaf()));
    EXPECT_EQ(EVP_PKEY_eq(ReadKey(found.value->key_pem).get(), ReadKey(expected.key_pem).get()), 1);
    ASSERT_EQ(found.value->authorities.size(), 1U);
    EXPECT_TRUE(AreSame(found.value->authorities[0], expected.authorities[0]));
  }

  const testing::TemporaryDirectory directory_{"key-stores"};
  const testing::TestAuthority authority_{directory_.path()};
  const std::string folder_ = authority_.Give("node");
};

// The parameter is the type of the store, and any further options of keytool.
class KeytoolStores : public KeyStores, public ::testing::WithParamInterface<const char*> {};

TEST_P(KeytoolStores, LoadAndReportBadInput) {
  if (testing::RunCommand({"/bin/sh", "-c", "command -v keytool"}).exit_code != 0) {
    GTEST_SKIP() << "keytool is not installed";
  }
  const bool is_jks = std::string(GetParam()) == "JKS";
  const std::string key_password = is_jks ? "key-secret" : "store-secret";
  Shell(
      "openssl pkcs12 -export -in tls.crt -inkey tls.key -certfile ca.crt -name node "
      "-passout pass:source -out source.p12");
  Shell(fmt::format(
      "keytool -importkeystore -srckeystore source.p12 -srcstorepass source -srcalias node "
      "-destkeystore keys -deststorepass store-secret -destkeypass {1} -deststoretype {0} && "
      "keytool -importcert -noprompt -file ca.crt -keystore trust -storepass trust-secret "
      "-storetype {0}",
      GetParam(), key_password));
  const Stores stores{.keys = StoreIn("keys", "store-secret"),
                      .key_password = is_jks ? key_password : "",
                      .trusted = StoreIn("trust", "trust-secret")};
  ExpectOwnIdentity(stores, /*chain_size=*/2);

  Stores wrong = stores;
  wrong.keys.password = "wrong";
  EXPECT_THAT(FaultOf(wrong), HasSubstr("check ssl.keystore.password"));
  wrong = stores;
  wrong.key_password = "wrong";
  EXPECT_THAT(FaultOf(wrong), HasSubstr("check ssl.key.password"));
  wrong = stores;
  wrong.trusted.password = "wrong";
  EXPECT_THAT(FaultOf(wrong), HasSubstr("check ssl.truststore.password"));
  wrong.trusted.password = "";  // only JKS stores certificates without encryption
  EXPECT_EQ(FaultOf(wrong).empty(), is_jks);
  wrong = stores;
  wrong.keys = stores.trusted;
  EXPECT_THAT(FaultOf(wrong), HasSubstr("holds no private key"));

  // As a trust store, a key store vouches for its own certificate, but not for that one's CA.
  const std::string bytes = testing::FileText(stores.keys.path);
  const Reading<StoreContent> content = DecodeStore(bytes, "store-secret", nullptr);
  ASSERT_EQ(content.value->trusted.size(), 1U);
  EXPECT_EQ(X509_check_ca(content.value->trusted[0].get()), 0);

  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeStore(bytes.substr(0, size), "store-secret", &key_password).value) << size;
  }
}

INSTANTIATE_TEST_SUITE_P(Formats, KeytoolStores,
                         ::testing::Values("JKS", "PKCS12", "PKCS12 -J-Dkeystore.pkcs12.legacy"));

TEST_F(KeyStores, InlinePemNeedsNoLineBreaksAndMayHaveAnEncryptedKey) {
  Shell("openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -in tls.key -passout pass:secret -out locked.key");
  const auto inline_store = [&](std::string text) {
    std::replace(text.begin(), text.end(), '\n', ' ');
    return Store{.origin = "key", .path = "", .text = text, .password = ""};
  };
  Stores stores{.keys = inline_store(testing::FileText(folder_ + "/locked.key") +
                                     testing::FileText(folder_ + "/tls.crt")),
                .key_password = "secret",
                .trusted = inline_store(testing::FileText(folder_ + "/ca.crt"))};
  ExpectOwnIdentity(stores, /*chain_size=*/1);
  stores.key_password = "wrong";
  EXPECT_THAT(FaultOf(stores), HasSubstr("check ssl.key.password"));
}

TEST_F(KeyStores, ARenewedStoreIsUsedAndADamagedOneIsNot) {
  const std::string pack =
      "openssl pkcs12 -export -in tls.crt -inkey tls.key -passout pass:secret -out keys";
  Shell(pack);
  CertificateFolder folder(FilesOf({.keys = StoreIn("keys", "secret"),
                                    .key_password = "",
                                    .trusted = StoreIn("ca.crt", "")}),
                           {});
  const auto look = [&] {
    folder.Look(std::chrono::system_clock::now());
    return folder.identity();
  };
  const auto first = look();
  ASSERT_NE(first, nullptr);
  EXPECT_EQ(look(), first);
  Shell("echo damaged >keys");
  EXPECT_EQ(look(), first);
  EXPECT_THAT(folder.state().problem, HasSubstr("not a JKS, PKCS 12 or PEM store"));
  authority_.Give("node");
  Shell(pack);
  EXPECT_FALSE(AreSame(look()->leaf(), first->leaf()));
  EXPECT_EQ(folder.state().problem, "");
}

}  // namespace
}  // namespace kvorum::tls
