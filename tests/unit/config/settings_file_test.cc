// Tests how settings files are parsed, and that errors name the offending line.

#include "server/config/settings_file.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "server/config/config_loader.h"

namespace kvorum {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

absl::StatusOr<LoadedConfig> Load(const std::string& text) {
  return MergeConfig({.file_name = "k.toml", .file_text = text});
}

std::string WhyNot(const std::string& text) {
  const absl::StatusOr<LoadedConfig> loaded = Load(text);
  return loaded.ok() ? "accepted" : std::string(loaded.status().message());
}

TEST(SettingsFileTest, TextsAreThoseOfToml) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"data-dir = \"/x/disk#1\"", "/x/disk#1"},
      {"data-dir = '/x/disk#1' # comment", "/x/disk#1"},
      {"data-dir = \"/x/\\u00e9\"", "/x/\xc3\xa9"},
      {"data-dir = \"/x/a\\tb\"", "/x/a\tb"},
      {"data-dir = \"\"\"/x\"\"\"", "/x"},
      {"data-dir = \"/x, /y\"", "/x, /y"},
      {"\"data-dir\" = \"/x\"", "/x"},
      {"\xef\xbb\xbf\"data-dir\" = \"/x\"\r\n", "/x"},
      {"# comment\rdata-dir = \"/x\"\r", "/x"},
      {"[default]\ndata-dir = \"/x\"", "/x"},
  };
  for (const auto& [text, path] : cases) {
    const absl::StatusOr<LoadedConfig> loaded = Load(text);
    ASSERT_TRUE(loaded.ok()) << text << ": " << loaded.status();
    EXPECT_EQ(loaded->config.data_dir, path) << text;
    EXPECT_THAT(loaded->warnings, IsEmpty()) << text;
  }
}

TEST(SettingsFileTest, WhatIsHalfWrittenIsRefusedWithItsLine) {
  for (const char* line :
       {"data-dir", "data-dir = \"/x", "data-dir = /x\"", "data-dir = \xe2\x80\x9c/x\xe2\x80\x9d",
        "data-dir = \"/x\";", "data-dir = /x#1", "data-dir = /x /y", "data-dir =", "observer",
        "quorum-bootstrap-servers = [\"a:1\"", "log-level = \"info", "node-id = [1, 2]",
        "data-dir = [\"/x\", \"/y\"]", "= 3", "node-id 3", "data-dir = \"/x\\d\""}) {
    EXPECT_THAT(WhyNot(fmt::format("# one\n\n{}\nhttp-listener = \"off\"\n", line)),
                HasSubstr("k.toml: line 3: "))
        << line;
  }
}

TEST(SettingsFileTest, WhatEarlierReleasesReadWellGoesOnWithAWarning) {
  const absl::StatusOr<LoadedConfig> loaded = Load(
      "; a comment\ndata-dir = /var/lib/kvorum # here\nlog-level = debug\ncluster-id = 2024-01-01\n"
      "node-id = 007, # James\nclient-listener = 127.0.0.1:7000\n; another\nhttp-listener =\n");
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(loaded->config.data_dir, "/var/lib/kvorum");
  EXPECT_EQ(loaded->config.log_level, LogLevel::kDebug);
  EXPECT_EQ(loaded->config.cluster_id, "2024-01-01");
  EXPECT_EQ(loaded->config.node_id, 7);
  EXPECT_EQ(loaded->config.client_listener.port, 7000);
  EXPECT_FALSE(loaded->config.http_listener.has_value());
  EXPECT_THAT(loaded->warnings, Contains(AllOf(HasSubstr("k.toml: line 2"),
                                               HasSubstr("data-dir = \"/var/lib/kvorum\""))));
}

TEST(SettingsFileTest, CommasAndNoBreakSpacesBesideAValueAreNoPartOfIt) {
  for (const char* line : {"data-dir = \"/x\",", "data-dir = \"/x\", # comment",
                           "data-dir =\xc2\xa0\"/x\"", "data-dir = '/x'\xc2\xa0"}) {
    const absl::StatusOr<LoadedConfig> loaded = Load(line);
    ASSERT_TRUE(loaded.ok()) << line << ": " << loaded.status();
    EXPECT_EQ(loaded->config.data_dir, "/x") << line;
  }
  EXPECT_EQ(Load("data-dir = \"/x#1\",")->config.data_dir, "/x#1");
}

TEST(SettingsFileTest, AListIsATextOrAnArray) {
  for (const char* list : {"\"a:1,b:2\"", "\"a:1, b:2,\"", "[\"a:1\", \"b:2\"]",
                           "[\n  \"a:1\", # one\n  \"b:2\",\n]", "a:1, b:2", "a:1,b:2"}) {
    const absl::StatusOr<LoadedConfig> loaded =
        Load(fmt::format("quorum-bootstrap-servers = {}\nnode-id = 3\n", list));
    ASSERT_TRUE(loaded.ok()) << list << loaded.status();
    EXPECT_EQ(loaded->config.quorum_bootstrap_servers, (std::vector<HostPort>{{"a", 1}, {"b", 2}}))
        << list;
    EXPECT_EQ(loaded->config.node_id, 3);
  }
}

TEST(SettingsFileTest, ValuesAreSpelledInManyWays) {
  const absl::StatusOr<LoadedConfig> loaded = Load(
      "stream-tail-max-bytes = 67_108_864\nsnapshot-max-log-bytes = \"20MiB\"\n"
      "broker-session-timeout-ms = \"9s\"\nlog-level = \"WARN\"\nhttp-listener = false\n");
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(loaded->config.stream_tail_max_bytes, 67'108'864);
  EXPECT_EQ(loaded->config.snapshot_max_log_bytes, 20 << 20);
  EXPECT_EQ(loaded->config.broker_session_timeout, std::chrono::seconds(9));
  EXPECT_EQ(loaded->config.log_level, LogLevel::kWarning);
  EXPECT_FALSE(loaded->config.http_listener.has_value());
  EXPECT_THAT(WhyNot("snapshot-max-log-bytes = \"20MB\"\n"), HasSubstr("write MiB"));
}

TEST(SettingsFileTest, ManyOddLinesTakeNoLongerThanOthers) {
  std::string text;
  for (int i = 0; i < 50'000; ++i) {
    text += "; comment\n";
  }
  const absl::StatusOr<LoadedConfig> loaded = Load(text + "node-id = 3\n");
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(loaded->config.node_id, 3);
}

// Earlier releases parsed some values as a different directory, which may still hold the data.
class FormerDataDirTest : public ::testing::Test {
 protected:
  absl::StatusOr<LoadedConfig> LoadWith(std::set<std::string> formatted) {
    inputs_.is_formatted = [formatted = std::move(formatted)](const std::string& path) {
      return formatted.contains(path);
    };
    return MergeConfig(inputs_);
  }

  void ExpectBothReadings(const std::string& today, const std::string& former) {
    for (const std::set<std::string>& formatted : {std::set<std::string>(), {today}}) {
      const auto loaded = LoadWith(formatted);
      ASSERT_TRUE(loaded.ok()) << loaded.status();
      EXPECT_EQ(loaded->config.data_dir, today);
      EXPECT_THAT(loaded->warnings, IsEmpty());
    }
    const auto earlier = LoadWith({former});
    ASSERT_TRUE(earlier.ok()) << earlier.status();
    EXPECT_EQ(earlier->config.data_dir, former);
    EXPECT_THAT(earlier->warnings, Contains(HasSubstr(former)));
    const auto both = LoadWith({today, former});
    ASSERT_FALSE(both.ok());
    EXPECT_THAT(std::string(both.status().message()), AllOf(HasSubstr(today), HasSubstr(former)));
  }

  ConfigInputs inputs_{.file_name = "k.toml"};
};

TEST_F(FormerDataDirTest, OfAFile) {
  inputs_.file_text = "data-dir = \"/x/disk#1\"\n";
  ExpectBothReadings("/x/disk#1", "\"/x/disk");
  inputs_.file_text = "data-dir = \"/x/a\\tb\"\r\n";
  ExpectBothReadings("/x/a\tb", "/x/a\\tb");
}

TEST_F(FormerDataDirTest, OfAVariableOrAFlag) {
  inputs_.environment = {{"KVORUM_DATA_DIR", "\"/x\"\r"}};
  ExpectBothReadings("/x", "\"/x\"\r");
  inputs_.flags = {{"data-dir", "/y\r"}};
  ExpectBothReadings("/y", "/y\r");
  inputs_.flags = {{"data-dir", "\"/z"}};
  EXPECT_FALSE(LoadWith({}).ok());
  EXPECT_EQ(LoadWith({"\"/z"})->config.data_dir, "\"/z");
}

TEST_F(FormerDataDirTest, OfALineThatIsRefusedToday) {
  for (const auto& [text, former] : std::vector<std::pair<std::string, std::string>>{
           {"data-dir = \"/x\n", "\"/x"}, {"data-dir = /x#1\n", "/x"}, {"data-dir\n", "true"}}) {
    inputs_.file_text = text;
    EXPECT_FALSE(LoadWith({}).ok()) << text;
    const auto loaded = LoadWith({former});
    ASSERT_TRUE(loaded.ok()) << text << loaded.status();
    EXPECT_EQ(loaded->config.data_dir, former);
  }
}

}  // namespace
}  // namespace kvorum
