#include "server/metadata/acls/authorizer.h"

#include <algorithm>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/base/random.h"
#include "server/commands/acls/acls_commands.h"

namespace kvorum {
namespace {

constexpr auto kTopics = v1::ACL_RESOURCE_TYPE_TOPIC;
constexpr auto kOfCluster = v1::ACL_RESOURCE_TYPE_CLUSTER;
constexpr auto kLiteral = v1::ACL_PATTERN_TYPE_LITERAL;
constexpr auto kPrefixed = v1::ACL_PATTERN_TYPE_PREFIXED;
constexpr auto kAllow = v1::ACL_PERMISSION_ALLOW;
constexpr auto kDeny = v1::ACL_PERMISSION_DENY;

struct Rule {
  std::string principal = "User:alice";
  v1::AclPermission permission = kAllow;
  v1::AclOperation operation = v1::ACL_OPERATION_READ;
  std::string name = "orders";
  v1::AclPatternType pattern = kLiteral;
  std::string host = "*";
  v1::AclResourceType type = kTopics;
};

v1::AclBinding ToBinding(const Rule& rule) {
  v1::AclBinding binding;
  binding.set_principal(rule.principal);
  binding.set_permission(rule.permission);
  binding.set_operation(rule.operation);
  binding.set_resource_name(rule.type == kOfCluster ? kAclClusterName : rule.name);
  binding.set_pattern_type(rule.pattern);
  binding.set_host(rule.host);
  binding.set_resource_type(rule.type);
  return binding;
}

// A changing set of access control entries, kept both in an image and in a plain list.
class AclSet {
 public:
  explicit AclSet(const std::vector<Rule>& rules = {}) {
    for (const Rule& rule : rules) {
      Add(ToBinding(rule));
    }
  }

  const AclsImage& image() const { return image_; }
  const std::vector<v1::AccessControlEntryRecord>& records() const { return records_; }

  void Add(const v1::AclBinding& binding) {
    if (image_.by_binding.Contains(AclKey::Of(binding))) {
      return;
    }
    v1::AccessControlEntryRecord record;
    record.set_id(Uuid::FromRandom(random_).ToBytes());
    *record.mutable_binding() = binding;
    image_.Replay(record, Offset(0));
    records_.push_back(record);
  }
  void Remove(size_t index) {
    v1::RemoveAccessControlEntryRecord record;
    record.set_id(records_[index].id());
    image_.Replay(record, Offset(0));
    records_.erase(records_.begin() + static_cast<int64_t>(index));
  }

 private:
  Random random_{1};
  AclsImage image_;
  std::vector<v1::AccessControlEntryRecord> records_;
};

Caller Alice(const std::string& address = "10.0.0.1") {
  return {.principal = "User:alice", .address = address};
}
Caller BrokerSeven() {
  return {.principal = "User:broker-7", .address = "10.0.0.7", .broker_id = BrokerId(7)};
}

bool MayRead(const std::vector<Rule>& rules, const Caller& caller = Alice()) {
  const AclSet acls(rules);
  return Authorizer(acls.image(), caller).Allows(v1::ACL_OPERATION_READ, kTopics, "orders");
}

TEST(AuthorizerTest, NothingIsAllowedThatNobodyAllowed) {
  EXPECT_FALSE(MayRead({}));
  EXPECT_TRUE(MayRead({{}}));
  EXPECT_FALSE(MayRead({{.principal = "User:bob"}}));
  EXPECT_FALSE(MayRead({{.operation = v1::ACL_OPERATION_WRITE}}));
  EXPECT_FALSE(MayRead({{.type = v1::ACL_RESOURCE_TYPE_GROUP}}));
  EXPECT_TRUE(MayRead({{.operation = v1::ACL_OPERATION_ALL}}));
  EXPECT_TRUE(MayRead({{.principal = "User:*"}}));
  EXPECT_FALSE(MayRead({{.principal = "Role:broker"}}));
}

TEST(AuthorizerTest, AnyDenyRefusesWhateverIsAllowed) {
  const Rule allow;
  EXPECT_FALSE(MayRead({allow, {.permission = kDeny}}));
  EXPECT_FALSE(MayRead({allow, {.permission = kDeny, .name = "*"}}));
  EXPECT_FALSE(MayRead({allow, {.permission = kDeny, .name = "o", .pattern = kPrefixed}}));
  EXPECT_FALSE(MayRead({allow, {.principal = "User:*", .permission = kDeny}}));
  EXPECT_FALSE(MayRead({allow, {.permission = kDeny, .operation = v1::ACL_OPERATION_ALL}}));
  EXPECT_TRUE(MayRead({allow, {.permission = kDeny, .operation = v1::ACL_OPERATION_WRITE}}));
  EXPECT_TRUE(MayRead({allow, {.permission = kDeny, .name = "order"}}));
}

TEST(AuthorizerTest, ALongerPrefixHidesNoShorterOne) {
  EXPECT_FALSE(MayRead({{.name = "or", .pattern = kPrefixed},
                        {.name = "ora", .pattern = kPrefixed},
                        {.permission = kDeny, .name = "o", .pattern = kPrefixed}}));
}

TEST(AuthorizerTest, SuperUsersMayDoWhateverIsDenied) {
  Caller root = Alice();
  root.is_super_user = true;
  EXPECT_TRUE(MayRead({{.permission = kDeny}}, root));
}

TEST(AuthorizerTest, HostsAreAddressesHoweverTheyAreWritten) {
  EXPECT_TRUE(MayRead({{.host = "10.0.0.1"}}));
  EXPECT_TRUE(MayRead({{.host = "::ffff:10.0.0.1"}}));
  EXPECT_TRUE(MayRead({{.host = "::1"}}, Alice("0:0:0:0:0:0:0:1")));
  EXPECT_TRUE(MayRead({{.host = "fe80::1"}}, Alice("fe80::1%eth0")));
  EXPECT_FALSE(MayRead({{.host = "10.0.0.2"}}));
  EXPECT_FALSE(MayRead({{.host = "localhost"}}, Alice("localhost"))) << "no address";
  EXPECT_FALSE(MayRead({{.permission = kDeny, .host = "::ffff:a00:1"}, {}}));
}

TEST(AuthorizerTest, AllowedChangesLetOneSeeAndDeniedReadsDoNotHide) {
  const auto may_describe = [](const Rule& rule) {
    const AclSet acls({rule});
    return Authorizer(acls.image(), Alice()).Allows(v1::ACL_OPERATION_DESCRIBE, kTopics, "orders");
  };
  for (const auto operation : {v1::ACL_OPERATION_READ, v1::ACL_OPERATION_WRITE,
                               v1::ACL_OPERATION_DELETE, v1::ACL_OPERATION_ALTER}) {
    EXPECT_TRUE(may_describe({.operation = operation}));
  }
  EXPECT_FALSE(may_describe({.operation = v1::ACL_OPERATION_CREATE}));
  EXPECT_FALSE(may_describe({.operation = v1::ACL_OPERATION_ALTER_CONFIGS}));
  const AclSet acls({{.permission = kDeny, .operation = v1::ACL_OPERATION_READ},
                     {.operation = v1::ACL_OPERATION_WRITE},
                     {.operation = v1::ACL_OPERATION_ALTER_CONFIGS}});
  const Caller caller = Alice();
  const Authorizer alice(acls.image(), caller);
  EXPECT_TRUE(alice.Allows(v1::ACL_OPERATION_DESCRIBE, kTopics, "orders"));
  EXPECT_TRUE(alice.Allows(v1::ACL_OPERATION_DESCRIBE_CONFIGS, kTopics, "orders"));
}

TEST(AuthorizerTest, ABrokerIsItselfAndReadsAllUntilItsNameIsDenied) {
  const auto is_itself = [](const std::vector<Rule>& rules) {
    const AclSet acls(rules);
    const Caller caller = BrokerSeven();
    const Authorizer broker(acls.image(), caller);
    EXPECT_FALSE(broker.AllowsToBe(BrokerId(8)));
    EXPECT_FALSE(broker.Allows(v1::ACL_OPERATION_CREATE, kTopics, "orders"));
    EXPECT_EQ(broker.Allows(v1::ACL_OPERATION_DESCRIBE, kTopics, "orders"),
              broker.AllowsToBe(BrokerId(7)));
    EXPECT_EQ(broker.AllowsToBeABroker(), broker.AllowsToBe(BrokerId(7)));
    return broker.AllowsToBe(BrokerId(7));
  };
  Rule deny{.principal = "User:*",
            .permission = kDeny,
            .operation = v1::ACL_OPERATION_CLUSTER_ACTION,
            .type = kOfCluster};
  EXPECT_TRUE(is_itself({}));
  EXPECT_TRUE(is_itself({deny})) << "meant for clients";
  deny.principal = "User:broker-7";
  EXPECT_FALSE(is_itself({deny}));
  deny.operation = v1::ACL_OPERATION_ALL;
  EXPECT_FALSE(is_itself({deny}));
}

TEST(AuthorizerTest, ClusterActionLetsOneBeAnyBroker) {
  const Rule allow{.operation = v1::ACL_OPERATION_CLUSTER_ACTION, .type = kOfCluster};
  const AclSet acls({allow});
  const Caller caller = Alice();
  const Authorizer alice(acls.image(), caller);
  EXPECT_TRUE(alice.AllowsToBe(BrokerId(3)));
  EXPECT_TRUE(alice.AllowsToBeABroker());
  const AclSet none;
  EXPECT_FALSE(Authorizer(none.image(), Alice()).AllowsToBe(BrokerId(3)));
}

TEST(AuthorizerTest, AllIsAllowedByNameAndDeniedByAnyPart) {
  const auto may_do_all = [](const std::vector<Rule>& rules) {
    const AclSet acls(rules);
    return Authorizer(acls.image(), Alice()).AllowsOnCluster(v1::ACL_OPERATION_ALL);
  };
  const Rule all{.operation = v1::ACL_OPERATION_ALL, .type = kOfCluster};
  EXPECT_TRUE(may_do_all({all}));
  EXPECT_FALSE(may_do_all({{.operation = v1::ACL_OPERATION_ALTER, .type = kOfCluster}}));
  EXPECT_FALSE(may_do_all({{.operation = v1::ACL_OPERATION_CLUSTER_ACTION, .type = kOfCluster}}));
  EXPECT_FALSE(may_do_all(
      {all, {.permission = kDeny, .operation = v1::ACL_OPERATION_DESCRIBE, .type = kOfCluster}}));
}

// An administrator's stream may be shown on a screen, so it must not carry a broker's secrets.
TEST(AuthorizerTest, WhoMayDoEverythingIsABrokerOnlyWhenItSaysWhich) {
  const AclSet acls({{.operation = v1::ACL_OPERATION_ALL, .type = kOfCluster}});
  const Caller caller = Alice();
  const Authorizer alice(acls.image(), caller);
  EXPECT_TRUE(alice.AllowsToBe(BrokerId(3)));
  EXPECT_FALSE(alice.AllowsToBeABroker());
}

TEST(AuthorizerTest, AllBrokersHaveARoleThatABlockedOneLoses) {
  const Rule create{.principal = "Role:broker", .operation = v1::ACL_OPERATION_CREATE};
  const auto may_create = [](const std::vector<Rule>& rules) {
    const AclSet acls(rules);
    return Authorizer(acls.image(), BrokerSeven())
        .Allows(v1::ACL_OPERATION_CREATE, kTopics, "orders");
  };
  EXPECT_TRUE(may_create({create}));
  EXPECT_FALSE(may_create({create,
                           {.principal = "User:broker-7",
                            .permission = kDeny,
                            .operation = v1::ACL_OPERATION_CLUSTER_ACTION,
                            .type = kOfCluster}}));
}

// --- comparison with a linear scan of all entries ---

struct Address {
  std::string text;
  int same_as;  // equal numbers mean the same address, and 0 means no address
};
const std::vector<Address> kAddresses = {
    {"10.0.0.1", 1}, {"::ffff:10.0.0.1", 1}, {"::1", 2}, {"0:0::1", 2}, {"example.org", 0}};

bool IsFrom(const std::string& host, const std::string& address) {
  const auto number = [](const std::string& text) {
    return std::find_if(kAddresses.begin(), kAddresses.end(),
                        [&](const Address& known) { return known.text == text; })
        ->same_as;
  };
  return host == "*" || (number(host) != 0 && number(host) == number(address));
}

struct Question {
  v1::AclOperation operation;
  v1::AclResourceType type;
  std::string name;
  bool is_exact = false;  // an entry that allows ALL does not match
};

// Returns true if an entry for one of `principals` matches `question` with `permission`.
bool AskAll(const AclSet& acls, const std::vector<std::string>& principals, const Caller& caller,
            const Question& question, v1::AclPermission permission) {
  return std::any_of(acls.records().begin(), acls.records().end(), [&](const auto& record) {
    const v1::AclBinding& binding = record.binding();
    const v1::AclOperation operation = binding.operation();
    const bool is_implied =
        permission == kAllow &&
        ((question.operation == v1::ACL_OPERATION_DESCRIBE &&
          (operation == v1::ACL_OPERATION_READ || operation == v1::ACL_OPERATION_WRITE ||
           operation == v1::ACL_OPERATION_DELETE || operation == v1::ACL_OPERATION_ALTER)) ||
         (question.operation == v1::ACL_OPERATION_DESCRIBE_CONFIGS &&
          operation == v1::ACL_OPERATION_ALTER_CONFIGS));
    return binding.permission() == permission && binding.resource_type() == question.type &&
           (operation == question.operation || is_implied ||
            (operation == v1::ACL_OPERATION_ALL && !(question.is_exact && permission == kAllow))) &&
           std::find(principals.begin(), principals.end(), binding.principal()) !=
               principals.end() &&
           IsFrom(binding.host(), caller.address) &&
           (binding.pattern_type() == kPrefixed
                ? question.name.starts_with(binding.resource_name())
                : binding.resource_name() == "*" || binding.resource_name() == question.name);
  });
}

bool IsAllowedByLoop(const AclSet& acls, const Caller& caller, const Question& question) {
  const Question act{v1::ACL_OPERATION_CLUSTER_ACTION, kOfCluster, kAclClusterName};
  const Question act_by_name{act.operation, act.type, act.name, /*is_exact=*/true};
  const bool is_broker =
      caller.broker_id.has_value() && !AskAll(acls, {caller.principal}, caller, act, kDeny);
  std::vector<std::string> principals = {caller.principal, "User:*"};
  if (is_broker) {
    principals.emplace_back("Role:broker");
  }
  const auto is_allowed = [&](const Question& asked) {
    return AskAll(acls, principals, caller, asked, kAllow) &&
           !AskAll(acls, principals, caller, asked, kDeny);
  };
  const bool is_read = question.operation == v1::ACL_OPERATION_READ ||
                       question.operation == v1::ACL_OPERATION_DESCRIBE ||
                       question.operation == v1::ACL_OPERATION_DESCRIBE_CONFIGS;
  return caller.is_super_user || is_allowed(question) ||
         (is_read && (is_broker || is_allowed(act_by_name)));
}

class RandomQuestions {
 public:
  explicit RandomQuestions(uint64_t seed) : random_(seed) {}

  Random& random() { return random_; }

  template <typename T>
  const T& OneOf(const std::vector<T>& values) {
    return values[random_.Below(values.size())];
  }

  std::string DrawName(const std::string& letters, size_t max_length) {
    std::string name;
    for (uint64_t left = 1 + random_.Below(max_length); left > 0; --left) {
      name += letters[random_.Below(letters.size())];
    }
    return name;
  }
  v1::AclResourceType DrawType() { return random_.OneIn(1, 8) ? kOfCluster : kTopics; }
  v1::AclOperation DrawOperation(v1::AclOperation first) {
    return static_cast<v1::AclOperation>(random_.Between(first, v1::ACL_OPERATION_ALTER_CONFIGS));
  }

  v1::AclBinding DrawBinding() {
    static const std::vector<std::string> principals = {"User:alice", "User:*", "User:broker-7",
                                                        "Role:broker", "User:bob"};
    Rule rule{.principal = OneOf(principals),
              .permission = random_.OneIn(1, 3) ? kDeny : kAllow,
              .operation = DrawOperation(v1::ACL_OPERATION_ALL),
              .name = random_.OneIn(1, 8) ? "*" : DrawName("ab", 3),
              .host = random_.OneIn(2, 3) ? "*" : OneOf(kAddresses).text,
              .type = DrawType()};
    rule.pattern =
        rule.type == kTopics && rule.name != "*" && random_.OneIn(1, 2) ? kPrefixed : kLiteral;
    return ToBinding(rule);
  }
  Caller DrawCaller() {
    Caller caller = random_.OneIn(1, 2) ? Alice() : BrokerSeven();
    caller.address = OneOf(kAddresses).text;
    caller.is_super_user = random_.OneIn(1, 50);
    return caller;
  }
  // No entry contains a 'c', so only a prefix entry can cover all names under a prefix.
  Question DrawQuestion() {
    const v1::AclResourceType type = DrawType();
    return {DrawOperation(v1::ACL_OPERATION_READ), type,
            type == kOfCluster ? kAclClusterName : DrawName("abc", 4)};
  }

 private:
  Random random_;
};

// Appends every name of at most four letters that begins with `prefix`.
void AddNames(const std::string& prefix, std::vector<std::string>& names) {
  names.push_back(prefix);
  for (const char letter : std::string(prefix.size() < 4 ? "abc" : "")) {
    AddNames(prefix + letter, names);
  }
}

TEST(AuthorizerPropertyTest, SaysWhatTheLoopOverAllEntriesSays) {
  RandomQuestions draw(20);
  AclSet acls;
  int allowed = 0;
  for (int set = 0; set < 25'000; ++set) {
    if (acls.records().size() > draw.random().Below(16)) {
      acls.Remove(draw.random().Below(acls.records().size()));
    } else {
      acls.Add(draw.DrawBinding());
    }
    const Caller caller = draw.DrawCaller();
    const Authorizer authorizer(acls.image(), caller);
    for (int i = 0; i < 40; ++i) {
      const Question question = draw.DrawQuestion();
      const bool is_allowed = IsAllowedByLoop(acls, caller, question);
      allowed += is_allowed ? 1 : 0;
      ASSERT_EQ(authorizer.Allows(question.operation, question.type, question.name), is_allowed)
          << "set " << set << ": " << caller.principal << " " << question.operation << " "
          << question.name;
    }
  }
  EXPECT_GT(allowed, 100'000);
  EXPECT_LT(allowed, 900'000);
  acls.image().by_binding.CheckStructure();
}

TEST(AuthorizerPropertyTest, WhatIsPassedOverIsNotAllowed) {
  RandomQuestions draw(22);
  AclSet acls;
  std::vector<std::string> names;
  AddNames("", names);
  std::sort(names.begin(), names.end());
  size_t asked = 0;
  for (int set = 0; set < 2'000; ++set) {
    if (acls.records().size() > draw.random().Below(8)) {
      acls.Remove(draw.random().Below(acls.records().size()));
    } else {
      acls.Add(draw.DrawBinding());
    }
    const Caller caller = Alice();
    const Authorizer authorizer(acls.image(), caller);
    const v1::AclOperation operation = draw.DrawOperation(v1::ACL_OPERATION_WRITE);
    std::vector<std::string> found;
    auto next = names.begin();
    while (next != names.end()) {
      const auto from = authorizer.NextCandidate(operation, kTopics, *next);
      next = from.has_value() ? std::lower_bound(next, names.end(), *from) : names.end();
      if (next != names.end()) {
        ++asked;
        if (authorizer.Allows(operation, kTopics, *next)) {
          found.push_back(*next);
        }
        ++next;
      }
    }
    std::vector<std::string> allowed;
    std::copy_if(
        names.begin(), names.end(), std::back_inserter(allowed),
        [&](const std::string& name) { return authorizer.Allows(operation, kTopics, name); });
    ASSERT_EQ(found, allowed) << "set " << set;
  }
  EXPECT_LT(asked, 2'000 * names.size() / 2);
}

TEST(AuthorizerPropertyTest, ARightOverAPrefixIsOneOverEachNameBelow) {
  RandomQuestions draw(21);
  AclSet acls;
  int allowed = 0;
  for (int set = 0; set < 4'000; ++set) {
    if (acls.records().size() > draw.random().Below(12)) {
      acls.Remove(draw.random().Below(acls.records().size()));
    } else {
      acls.Add(draw.DrawBinding());
    }
    const Caller caller = draw.DrawCaller();
    const Authorizer authorizer(acls.image(), caller);
    const v1::AclOperation operation = draw.DrawOperation(v1::ACL_OPERATION_READ);
    const std::string prefix = draw.random().OneIn(1, 4) ? "" : draw.DrawName("abc", 3);
    std::vector<std::string> names;
    AddNames(prefix, names);
    const bool is_allowed = std::all_of(names.begin(), names.end(), [&](const std::string& name) {
      return name.empty() || authorizer.Allows(operation, kTopics, name);
    });
    allowed += is_allowed ? 1 : 0;
    ASSERT_EQ(authorizer.AllowsPrefix(operation, kTopics, prefix), is_allowed)
        << "set " << set << ": " << caller.principal << " " << operation << " '" << prefix << "'";
  }
  EXPECT_GT(allowed, 200);
}

}  // namespace
}  // namespace kvorum
