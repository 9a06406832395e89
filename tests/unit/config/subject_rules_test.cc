#include "server/config/subject_rules.h"

#include <gtest/gtest.h>

#include <string>

namespace kvorum {
namespace {

std::string Map(const std::string& rules, const std::string& subject) {
  const absl::StatusOr<SubjectRules> parsed = SubjectRules::Parse(rules);
  return parsed.ok() ? parsed->Apply(subject).value_or("(refused)") : "(invalid)";
}

TEST(SubjectRules, FirstRuleThatMatchesTheWholeSubjectApplies) {
  const std::string rules =
      "RULE:^CN=(.*?),OU=Apps,.*$/$1/L, RULE:CN=([^,]*),O=([^,]*)/$1@$2/U ,\nRULE:CN=a/x/,DEFAULT";
  EXPECT_EQ(Map(rules, "CN=Billing,OU=Apps,O=Acme"), "billing");
  EXPECT_EQ(Map(rules, "CN=kafka-1,O=Acme"), "KAFKA-1@ACME");
  EXPECT_EQ(Map(rules, "CN=a"), "x");
  EXPECT_EQ(Map(rules, "CN=ab"), "CN=ab");
  EXPECT_EQ(Map("RULE:CN=a/x/", "CN=ab"), "(refused)");
}

// Kafka 4.4's SslPrincipalMapper returns these names.
TEST(SubjectRules, ReplacementFollowsJava) {
  EXPECT_EQ(Map(R"(RULE:^CN=a\/(.*)$/x\/$1\$/)", "CN=a/b"), "x/b$");
  EXPECT_EQ(Map("RULE:^CN=(.*)$/$10-$2/", "CN=a"), "a0-$2");
  EXPECT_EQ(Map("RULE:^CN=(a)(b)?$/$1$2$0/", "CN=a"), "aCN=a");
  EXPECT_EQ(Map("RULE:(.*)/x$1/", "CN=a"), "xCN=ax");
  EXPECT_EQ(Map("RULE:CN=(.*?)/[$1]/", "CN=ab"), "[]ab");
  EXPECT_EQ(Map("RULE:(?i)^cn=([a-z]{1,3}),.*$/$1/", "CN=ab,O=x"), "ab");
}

TEST(SubjectRules, RefusesWhatItCannotDoAsKafkaDoes) {
  for (const char* rules :
       {"default", "RULE:a/b", "RULE:a/b/X", "RULE:(/b/", "RULE:(?<=a)b/c/", "RULE:(a)/${name}/",
        "DEFAULT DEFAULT", "RULE:[a-z&&[^x]]/b/", "RULE:[a-c[x-z]]/b/", "RULE:[[:alpha:]]/b/",
        "RULE:(?U)a/b/", R"(RULE:\v/b/)", R"(RULE:a/b\)"}) {
    EXPECT_EQ(Map(rules, "a"), "(invalid)") << rules;
  }
  EXPECT_EQ(Map(R"(RULE:(?:OU)[\[a]&&[b]/c/)", "OU[&&b"), "c");
  EXPECT_EQ(Map("RULE:^CN=(.*)$/$1/L", "CN=JOSÉ"), "(refused)");
  EXPECT_EQ(Map("RULE:^CN=(.*)$/$1/", "CN=JOSÉ"), "JOSÉ");
}

}  // namespace
}  // namespace kvorum
