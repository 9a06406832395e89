#include <fmt/format.h>
#include <google/protobuf/text_format.h>

#include <random>

#include "server/metadata/image_writer.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

class PoliciesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    world = World();
    world.Apply(BootstrapRecords(kMaxMetadataLevel));
    world.AddBrokers({1, 2, 3, 4});
  }

  // Runs a request in text format. Returns the reason for the first refusal, or "OK".
  template <typename Request>
  std::string Send(const std::string& text) {
    Request request;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
    const auto response = world.Run(request);
    if (!response.ok()) {
      return ErrorReasonName(GetErrorReason(response.status()));
    }
    if constexpr (requires { response->results(0).status(); }) {
      for (const auto& result : response->results()) {
        if (result.status().code() != 0) {
          return result.status().reason();
        }
      }
    }
    return kOk;
  }
  std::string Set(const std::string& rules, const std::string& name = "p") {
    return Send<v1::SetPolicyRequest>(fmt::format("policy {{name: '{}' {}}}", name, rules));
  }
  static std::string Creation(const std::string& name, int partitions, int replicas) {
    return fmt::format("topics {{name: '{}' partition_count: {} replication_factor: {}}}", name,
                       partitions, replicas);
  }
  std::string Create(const std::string& name, int partitions = 1, int replicas = 1) {
    return Send<v1::CreateTopicsRequest>(Creation(name, partitions, replicas));
  }
  // An empty value deletes the config. An empty or numeric resource names brokers.
  static std::string Retention(const std::string& resource, const std::string& value) {
    const bool is_broker = resource < "A";
    return fmt::format(
        "resources {{resource {{type: {} name: '{}'}} operations {{name: '{}retention.ms' "
        "operation: CONFIG_OPERATION_{} value: '{}'}}}}",
        is_broker ? 2 : 1, resource, is_broker ? "log." : "", value.empty() ? "DELETE" : "SET",
        value);
  }
  std::string Retain(const std::string& resource, const std::string& value) {
    return Send<v1::AlterConfigsRequest>(Retention(resource, value));
  }
  std::string Move(const std::string& name, const std::string& target) {
    return Send<v1::AlterPartitionReassignmentsRequest>(
        fmt::format("partitions {{topic {{name: '{}'}} {}}}", name, target));
  }
  std::string Grow(const std::string& name, int count) {
    return Send<v1::CreatePartitionsRequest>(
        fmt::format("topics {{name: '{}' new_partition_count: {}}}", name, count));
  }
  std::string Delete(const std::string& name) {
    return Send<v1::DeleteTopicsRequest>(fmt::format("topics {{name: '{}'}}", name));
  }
  int ViolatingTopics() { return world.Read(v1::CheckPoliciesRequest())->topics_size(); }

  std::string SendRandom(std::mt19937& random) {
    const auto pick = [&random](const std::vector<std::string>& from) {
      return from[random() % from.size()];
    };
    const auto count = [&random] { return static_cast<int>(1 + random() % 4); };
    const auto name = [&pick] { return pick({"a1", "a2", "a3", "ab", "b"}); };
    const auto config = [&] {
      return Retention(pick({name(), name(), "", "1"}), pick({"", "-1", "50", "100", "101"}));
    };
    const auto creation = [&] { return Creation(name(), count(), count()); };
    switch (random() % 6) {
      case 0:
        return Send<v1::CreateTopicsRequest>(creation() + creation());
      case 1:
        return Send<v1::AlterConfigsRequest>(config() + config());
      case 2:
        return Move(name(), "replicas: " + pick({"[1]", "[4,2]", "[1,2,3]", "[1,2,3,4]"}));
      case 3:
        return Grow(name(), count());
      case 4:
        return Send<v1::CommitRequest>(
            fmt::format("operations {{create_topics {{{}}}}} operations {{alter_configs {{{}}}}}",
                        creation(), config()));
      default:
        return random() % 4 == 0 ? Delete(name()) : kOk;
    }
  }

  // Checks the policy of the random test without the code under test.
  bool Complies() const {
    const ConfigsImage& configs = world.image().configs();
    const auto is_short = [](const std::string* ms) {
      return ms != nullptr && (*ms == "50" || *ms == "100");
    };
    const std::string* of_one =
        configs.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, "1", "log.retention.ms"});
    const bool has_default =
        is_short(configs.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, "", "log.retention.ms"})) &&
        (of_one == nullptr || is_short(of_one));
    int total = 0;
    bool complies = true;
    for (const auto& [id, topic] : world.image().topics().by_id) {
      if (topic.name->ends_with('b')) {
        continue;
      }
      const std::string* own =
          configs.Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, "retention.ms"});
      complies &= own == nullptr ? has_default : is_short(own);
      for (const auto& [index, partition] : topic.partitions) {
        const size_t replicas = Without(partition.replicas, partition.removing).size();
        complies &= ++total <= 5 && index < 3 && replicas >= 2 && replicas <= 3;
      }
    }
    return complies;
  }

  static constexpr char kOk[] = "OK";
  static constexpr char kRefused[] = "POLICY_VIOLATION";
  World world;
};

TEST_F(PoliciesTest, NoSequenceOfAcceptedRequestsCreatesAViolation) {
  std::map<std::string, int> outcomes;
  for (unsigned seed = 1; seed <= 30; ++seed) {
    SetUp();
    ASSERT_EQ(
        Set("topics: ['a*', 'a?'] except_topics: '*b' min_replicas: 2 max_replicas: 3 "
            "max_partitions: 3 max_total_partitions: 5 configs {name: 'retention.ms' max: 100}"),
        kOk);
    std::mt19937 random(seed);
    for (int step = 0; step < 400; ++step) {
      ++outcomes[SendRandom(random)];
      ASSERT_TRUE(Complies() && ViolatingTopics() == 0) << "seed " << seed << ", step " << step;
    }
    outcomes["selected"] += static_cast<int>(world.image().policies().totals.begin()->value);
    ImageCursor cursor(world.shared_image(), Audience::kControllers);
    MetadataDelta delta(*MetadataImage::Empty());
    for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
      delta.Replay(record, world.next_offset());
    }
    EXPECT_EQ(delta.Apply({})->policies().ToText(), world.image().policies().ToText());
  }
  EXPECT_GT(outcomes[kRefused], 500);
  EXPECT_GT(outcomes["selected"], 60);
}

TEST_F(PoliciesTest, AllowsRepairsButNothingWorse) {
  world.AddTopic("t", {{1, 2}, {1, 2}});
  Retain("t", "300");
  Set("min_replicas: 4 max_partitions: 1 allowed_names: 'x*' configs {name: 'retention.ms' max: "
      "9}");
  EXPECT_EQ(world.Read(v1::CheckPoliciesRequest())->topics(0).violations_size(), 4);
  EXPECT_EQ(Retain("t", "200"), kOk);
  for (const char* worse : {"201", "-1", ""}) {
    EXPECT_EQ(Retain("t", worse), kRefused) << worse;
  }
  EXPECT_EQ(Grow("t", 3), kRefused);
  EXPECT_EQ(Move("t", "replicas: [1]"), kRefused);
  EXPECT_EQ(Move("t", "replicas: [3,4]"), kOk);
  EXPECT_EQ(Move("t", "replicas: [2,3,4]"), kOk);
  EXPECT_EQ(Move("t", "cancel: true"), kOk);
}

TEST_F(PoliciesTest, InternalTopicsCanOnlyBeProtected) {
  Set("min_replicas: 2 max_total_partitions: 1 protect: true");
  EXPECT_EQ(Create("__consumer_offsets", 5), kOk);
  EXPECT_EQ(Create("__other"), kRefused);
  EXPECT_EQ(Create("t", 1, 2), kOk);
  EXPECT_EQ(Delete("__consumer_offsets"), kRefused);
}

TEST_F(PoliciesTest, MatchesPatterns) {
  Set("topics: ['a*b*c', 'x?', 'exact', '*.log'] min_replicas: 2");
  for (const char* name : {"abc", "a-b-bc-c", "xy", "exact", "a.log.log"}) {
    EXPECT_EQ(Create(name), kRefused) << name;
  }
  for (const char* name : {"ab", "abcd", "x", "xyz", "exactly", "a-log"}) {
    EXPECT_EQ(Create(name), kOk) << name;
  }
}

TEST_F(PoliciesTest, TheIndexFindsTheSamePoliciesAsAScan) {
  size_t selections = 0;
  for (unsigned seed = 1; seed <= 10; ++seed) {
    std::mt19937 random(seed);
    const auto text = [&random](std::string_view alphabet) {
      std::string result(1 + random() % 6, ' ');
      for (char& c : result) {
        c = alphabet[random() % alphabet.size()];
      }
      return result;
    };
    PoliciesImage image;
    for (int step = 0; step < 500; ++step) {
      TopicPolicy policy;
      policy.set_name(std::to_string(random() % 50));  // an existing policy is replaced
      policy.add_topics(text("abc*?"));
      policy.add_topics(text("abc*"));
      image.Replay(policy, Offset(step), world.image().topics());
      const std::string topic = text("abc");
      std::vector<const TopicPolicy*> expected;
      for (const auto& entry : image.by_name) {
        if (Selects(*entry.value, topic)) {
          expected.push_back(entry.value.get());
        }
      }
      ASSERT_EQ(image.Selecting(topic), expected) << "seed " << seed << ", topic " << topic;
      selections += expected.size();
    }
  }
  EXPECT_GT(selections, 1000U);
}

TEST_F(PoliciesTest, ANewPolicyCountsThePartitionsOfTheLatestTopic) {
  ASSERT_EQ(Set("max_total_partitions: 9", "earlier"), kOk);
  ASSERT_EQ(Create("t"), kOk);
  ASSERT_EQ(Set("max_total_partitions: 2"), kOk);
  EXPECT_EQ(Grow("t", 2), kOk);
  EXPECT_EQ(Grow("t", 3), kRefused);
}

TEST_F(PoliciesTest, RefusesInvalidAndContradictoryPolicies) {
  ASSERT_EQ(Set("topics: 'prod.*' min_replicas: 3", "other"), kOk);
  for (const char* rules :
       {"", "min_partitions: 3 max_partitions: 2", "min_replicas: -1", "max_replicas: 2",
        "topics: '^a$' protect: true", "except_topics: '*' protect: true",
        "configs {name: 'nothing' min: 1}", "configs {name: 'retention.ms'}",
        "configs {name: 'retention.ms' max: nan}", "configs {name: 'cleanup.policy' min: 1}",
        "configs {name: 'cleanup.policy' allowed_values: 'keep'}",
        "configs {name: 'retention.ms' min: 5} configs {name: 'retention.ms' max: 4}",
        "max_replicas: 3 configs {name: 'min.insync.replicas' min: 4}"}) {
    EXPECT_EQ(Set(rules), "INVALID_REQUEST") << rules;
  }
  EXPECT_EQ(Set("except_topics: 'prod.*' max_replicas: 2"), kOk);
  world.limits().max_policies = 2;
  EXPECT_EQ(Set("protect: true", "third"), "LIMIT_EXCEEDED");
  EXPECT_EQ(Set("protect: true"), kOk);
}

}  // namespace
}  // namespace kvorum
