#include "server/kafka/properties/listener_security.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "server/base/errors.h"
#include "server/kafka/properties/jaas.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"
#include "tests/unit/security/controller_files.h"

namespace kvorum::kafka {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::Pair;

class ListenerSecurity : public ::testing::Test {
 protected:
  ListenerSecurity() { ::unsetenv("KAFKA_OPTS"); }
  ~ListenerSecurity() override { ::unsetenv("KAFKA_OPTS"); }

  SecuritySettings Load(const std::string& protocol, const std::string& lines) const {
    const auto settings = testing::LoadSecurity(directory_.path(), protocol, lines);
    EXPECT_TRUE(settings.ok()) << settings.status();
    return settings.value_or(SecuritySettings());
  }
  absl::StatusOr<tls::Credentials> LoadClient(const std::string& lines) const {
    return ReadClientCredentials(testing::WriteFile(directory_.path() + "/client", lines));
  }

  const testing::TemporaryDirectory directory_{"listener-security"};
  const testing::TestAuthority authority_{directory_.path()};
  const std::string stores_ = testing::PemStoreLines(authority_.Give("node"));
  const std::string sasl_ = testing::kPlainLines + testing::JaasLine();
  const std::string authorizer_ = testing::kAuthorizerLine;
};

TEST_F(ListenerSecurity, PlaintextIdentifiesCallersOnlyForAnAuthorizer) {
  EXPECT_FALSE(Load("PLAINTEXT", "super.users=User:a\nssl.keystore.location=/missing\n")
                   .identifies_callers());
  const SecuritySettings settings =
      Load("PLAINTEXT", authorizer_ +
                            "super.users=User:CN=a,O=b; User:ANONYMOUS;\n"
                            "allow.everyone.if.no.acl.found=TRUE\n");
  EXPECT_TRUE(settings.identifies_callers());
  EXPECT_THAT(settings.kafka.super_users, ElementsAre("User:CN=a,O=b", "User:ANONYMOUS"));
  EXPECT_TRUE(settings.kafka.allows_everyone_if_no_acl);
}

TEST_F(ListenerSecurity, AClientCanUseTheCredentialsInANodesFile) {
  const std::string node =
      stores_ +
      "controller.listener.names=C\nlistener.security.protocol.map=C:SASL_SSL\n"
      "sasl.mechanism.controller.protocol=PLAIN\n"
      "listener.name.c.plain.sasl.jaas.config="
      "org.apache.kafka.common.security.plain.PlainLoginModule required "
      "username=\"node\" password=\"secret\";\n";
  const absl::StatusOr<tls::Credentials> own = LoadClient(node);
  ASSERT_TRUE(own.ok()) << own.status();
  EXPECT_TRUE(own->stores.has_value());
  EXPECT_EQ(own->login.value_or(tls::Login()).password, "secret");
  // Kafka's add-controller takes a controller's file with the client's properties added.
  const absl::StatusOr<tls::Credentials> added = LoadClient(node + "security.protocol=PLAINTEXT\n");
  ASSERT_TRUE(added.ok()) << added.status();
  EXPECT_FALSE(added->stores.has_value() || added->login.has_value());
}

TEST_F(ListenerSecurity, ClientAuthFollowsKafkasPrefixRules) {
  const auto mode = [&](const std::string& protocol, const std::string& lines) {
    return Load(protocol, stores_ + sasl_ + lines).client_certificates;
  };
  const std::string global = "ssl.client.auth=required\n";
  const std::string own = "listener.name.quorum.ssl.client.auth=requested\n";
  EXPECT_EQ(mode("SSL", "listener.name.other." + global), ClientCertificates::kIgnored);
  EXPECT_EQ(mode("SSL", global), ClientCertificates::kRequired);
  EXPECT_EQ(mode("SSL", global + own), ClientCertificates::kOptional);
  EXPECT_EQ(mode("SASL_SSL", global), ClientCertificates::kIgnored);
  EXPECT_EQ(mode("SASL_SSL", global + own), ClientCertificates::kOptional);
}

TEST_F(ListenerSecurity, AJaasFileCanHaveAByteOrderMarkButMustBeUtf8) {
  const std::string path = directory_.path() + "/jaas.conf";
  ::setenv("KAFKA_OPTS", ("-Djava.security.auth.login.config=" + path).c_str(), 1);
  testing::WriteFile(path,
                     fmt::format("\ufeffKafkaServer {{ {} username=a password=é user_a=é; }};",
                                 testing::kPlainModuleText));
  EXPECT_THAT(Load("SASL_PLAINTEXT", testing::kPlainLines).passwords,
              ::testing::Optional(ElementsAre(Pair("a", "é"))));
  testing::WriteFile(path, std::string("\xff\xfeK\0", 4));
  EXPECT_THAT(testing::LoadSecurity(directory_.path(), "SASL_PLAINTEXT", testing::kPlainLines)
                  .status()
                  .ToString(),
              ::testing::HasSubstr("save it as UTF-8"));
}

TEST_F(ListenerSecurity, TheListenersJaasSectionWinsAndInlineWinsOverBoth) {
  const auto section = [](const std::string& name, const std::string& user) {
    return fmt::format("{0} {{\r\n {1} username={2} password=p user_{2}=p;\r\n}};\r\n", name,
                       testing::kPlainModuleText, user);
  };
  const std::string path = directory_.path() + "/jaas.conf";
  ::setenv("KAFKA_OPTS", ("-Xmx1G -Djava.security.auth.login.config=" + path).c_str(), 1);
  const auto users = [&](const std::string& lines) {
    return Load("SASL_PLAINTEXT", lines).passwords.value();
  };
  testing::WriteFile(path, section("KafkaServer", "all") + section("other.KafkaServer", "other"));
  EXPECT_THAT(users(testing::kPlainLines), ElementsAre(Pair("all", "p")));
  testing::WriteFile(path, section("KafkaServer", "all") + section("quorum.KafkaServer", "own"));
  EXPECT_THAT(users(testing::kPlainLines), ElementsAre(Pair("own", "p")));
  EXPECT_THAT(users(sasl_), ElementsAre(Pair("alice", "a-secret"), Pair("kafka", "k-secret")));
  testing::WriteFile(path, section("KafkaServer", "all") + "Unused { B optional k=\"${p}\"; };");
  EXPECT_THAT(users(testing::kPlainLines), ElementsAre(Pair("all", "p")));
  testing::WriteFile(path, "KafkaServer { B optional k=\"${p}\"; };");
  EXPECT_THAT(testing::LoadSecurity(directory_.path(), "SASL_PLAINTEXT", testing::kPlainLines)
                  .status()
                  .ToString(),
              ::testing::HasSubstr("system properties"));
}

TEST_F(ListenerSecurity, AnUnsupportedSetUpNamesTheFileAndTheKeyButNoSecret) {
  const std::string jaas = "listener.name.quorum.plain.sasl.jaas.config";
  const std::string module = fmt::format("{}={} ", jaas, testing::kPlainModuleText);
  const std::string mutual = stores_ + "ssl.client.auth=required\n";
  const std::string cases[][3] = {
      {"PLAINTEXT", "authorizer.class.name=com.example.Authorizer", "authorizer.class.name"},
      {"PLAINTEXT", "principal.builder.class=com.example.Builder", "principal.builder.class"},
      {"PLAINTEXT", authorizer_, "super.users must list User:ANONYMOUS"},
      {"PLAINTEXT", "kvorum.super-users=User:a", "kvorum.super-users"},
      {"SSL", "", "ssl.keystore.location is not set"},
      {"SSL", stores_ + "listener.name.quorum.ssl.keystore.location=/none", "quorum.ssl.keystore"},
      {"SSL", stores_ + "ssl.keystore.type=PKCS11", "ssl.keystore.type"},
      {"SSL", stores_ + "ssl.keystore.key=secret", "ssl.keystore.key"},
      {"SSL", stores_ + "ssl.client.auth=true", "ssl.client.auth"},
      {"SSL", stores_ + "ssl.enabled.protocols=TLSv1.1", "ssl.enabled.protocols"},
      {"SSL", mutual + "ssl.truststore.location=", "ssl.truststore.location"},
      {"SSL", mutual + "ssl.principal.mapping.rules=RULE:x", "ssl.principal.mapping.rules"},
      {"SSL", mutual + "ssl.principal.mapping.rules=RULE:x/y/", "has no rule for"},
      {"SSL", mutual + authorizer_ + "super.users=User:node", "must list User:CN=node"},
      {"SASL_PLAINTEXT", testing::JaasLine(), "sasl.enabled.mechanisms"},
      {"SASL_PLAINTEXT", sasl_ + "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "sasl.enabled"},
      {"SASL_PLAINTEXT", sasl_ + "sasl.mechanism.controller.protocol=SCRAM-SHA-256",
       "sasl.mechanism.controller.protocol"},
      {"SASL_PLAINTEXT", sasl_ + "connections.max.reauth.ms=1000", "connections.max.reauth.ms"},
      {"SASL_PLAINTEXT",
       sasl_ + "listener.name.quorum.plain.sasl.server.callback.handler.class=a.B",
       "sasl.server.callback.handler.class"},
      {"SASL_PLAINTEXT", sasl_ + "listener.name.quorum.plain.sasl.login.class=a.B", "login.class"},
      {"SASL_PLAINTEXT", testing::kPlainLines, jaas + " is not set"},
      {"SASL_PLAINTEXT", sasl_ + jaas + "=com.example.Module required;", "unsupported login"},
      {"SASL_PLAINTEXT", sasl_ + module + "password=\"secret", jaas + " is invalid"},
      {"SASL_PLAINTEXT", sasl_ + module + "username=a password=secret user_a=b;", jaas}};
  for (const auto& [protocol, lines, expected] : cases) {
    const std::string error =
        MessageOf(testing::LoadSecurity(directory_.path(), protocol, lines).status());
    EXPECT_THAT(error, HasSubstr("controller.properties: ")) << lines;
    EXPECT_THAT(error, HasSubstr(expected)) << lines;
    EXPECT_THAT(error, Not(HasSubstr("secret")));
  }
}

TEST_F(ListenerSecurity, OnlyWeakCombinationsHaveWarnings) {
  const std::string acls = authorizer_ + "super.users=User:kafka;User:CN=node;User:ANONYMOUS\n";
  const auto warnings = [&](const std::string& protocol, const std::string& lines) {
    return Load(protocol, stores_ + sasl_ + lines).warnings;
  };
  EXPECT_THAT(warnings("SASL_SSL", acls), ElementsAre());
  EXPECT_THAT(warnings("SSL", acls + "ssl.client.auth=required"), ElementsAre());
  EXPECT_THAT(warnings("SSL", acls), ElementsAre(HasSubstr("any client that can connect")));
  EXPECT_THAT(warnings("SASL_SSL", ""), ElementsAre(HasSubstr("any authenticated client")));
  EXPECT_THAT(warnings("SASL_PLAINTEXT", acls), ElementsAre(HasSubstr("unencrypted")));
}

TEST_F(ListenerSecurity, AClientNeverSendsAScramPasswordWithoutTls) {
  const std::string login = fmt::format("{}sasl.jaas.config={} username=a password=b;\n", stores_,
                                        testing::kPlainModuleText);
  const std::string scram = login + "sasl.mechanism=SCRAM-SHA-512\n";
  EXPECT_THAT(MessageOf(LoadClient(scram + "security.protocol=SASL_PLAINTEXT").status()),
              HasSubstr("client: sasl.mechanism must be PLAIN"));
  EXPECT_TRUE(LoadClient(scram + "security.protocol=sasl_ssl")->stores.has_value());
  EXPECT_EQ(LoadClient(login + "sasl.mechanism=PLAIN\nsecurity.protocol=SASL_PLAINTEXT")->login,
            (tls::Login{"a", "b"}));
  EXPECT_EQ(*LoadClient(scram), tls::Credentials());  // the default protocol is PLAINTEXT
}

TEST(Jaas, ParsesCommentsQuotesAndEscapes) {
  const auto module = ParseJaasModule(
      "/* a=b; */ a.B$C REQUIRED // c=d\n user_a-b.c='x\"//' \"user_d@e\" = \"\\\\\\\"\\t\\101\";");
  ASSERT_TRUE(module.ok()) << module.status();
  EXPECT_EQ(module->class_name, "a.B$C");
  EXPECT_THAT(module->options,
              ElementsAre(Pair("user_a-b.c", "x\"//"), Pair("user_d@e", "\\\"\tA")));
  for (const char* text : {"", "a.B", "a.B needed;", "a.B required", "a.B required k;",
                           "a.B required k=;", "a.B required; a.B required;", "/*"}) {
    EXPECT_FALSE(ParseJaasModule(text).ok()) << text;
  }
  for (const char* text : {"A { a.B required; }", "A { a.B required;", "A {}; A {};"}) {
    EXPECT_FALSE(ParseJaasFile(text).ok()) << text;
  }
}

}  // namespace
}  // namespace kvorum::kafka
