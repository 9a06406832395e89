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
        "log-level = \"info\",", "log-level = \"info", "node-id = [1, 2]",
        "data-dir = [\"/x\", \"/y\"]", "= 3", "node-id 3", "data-dir = \"/x\\d\""}) {
    EXPECT_THAT(WhyNot(fmt::format("# one\n\n{}\nhttp-listener = \"off\"\n", line)),
                HasSubstr("k.toml: line 3: "))
        << line;
  }
}

TEST(SettingsFileTest, FormerSyntaxIsRefusedWithItsReplacement) {
  for (const auto& [text, advice] : std::vector<std::pair<std::string, std::string>>{
           {"data-dir = /var/lib/kvorum # here", "data-dir = \"/var/lib/kvorum\""},
           {"log-level = debug", "log-level = \"debug\""},
           {"client-listener = 127.0.0.1:7000", "client-listener = \"127.0.0.1:7000\""},
           {"quorum-bootstrap-servers = a:1, b:2", "quorum-bootstrap-servers = \"a:1, b:2\""},
           {"http-listener =", "http-listener = \"\""},
           {"; a comment", "begins with '#'"},
           {"[default]\nobserver = false", "remove [default]"}}) {
    EXPECT_THAT(WhyNot("node-id = 1\n" + text + "\n"),
                AllOf(HasSubstr("k.toml: line 2: "), HasSubstr(advice)));
  }
}

TEST(SettingsFileTest, AFlagDoesNotHideAnInvalidFile) {
  EXPECT_FALSE(
      MergeConfig({.flags = {{"data-dir", "/y"}}, .file_text = "data-dir = /x\nnode-id = 3\n"})
          .ok());
}

TEST(SettingsFileTest, AListIsATextOrAnArray) {
  for (const char* list : {"\"a:1,b:2\"", "\"a:1, b:2,\"", "[\"a:1\", \"b:2\"]",
                           "[\n  \"a:1\", # one\n  \"b:2\",\n]"}) {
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

// Earlier releases parsed some values as a different directory, which may still hold the data.
class FormerDataDirTest : public ::testing::Test {
 protected:
  absl::StatusOr<LoadedConfig> LoadWith(std::set<std::string> formatted) {
    inputs_.is_formatted = [formatted = std::move(formatted)](const std::string& path) {
      return formatted.contains(path);
    };
    return MergeConfig(inputs_);
  }

  std::string WhyNotWith(std::set<std::string> formatted) {
    return std::string(LoadWith(std::move(formatted)).status().message());
  }

  static std::string AsFormer(const std::string& path) {
    return fmt::format("read data-dir as \"{}\"", path);
  }

  void ExpectBothReadings(const std::string& today, const std::string& former) {
    for (const std::set<std::string>& formatted : {std::set<std::string>(), {today}}) {
      const auto loaded = LoadWith(formatted);
      ASSERT_TRUE(loaded.ok()) << loaded.status();
      EXPECT_EQ(loaded->config.data_dir, today);
      EXPECT_THAT(loaded->warnings, IsEmpty());
    }
    for (const std::set<std::string>& formatted : {std::set{former}, std::set{today, former}}) {
      EXPECT_THAT(WhyNotWith(formatted), AllOf(HasSubstr(today), HasSubstr(AsFormer(former))));
    }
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
  EXPECT_THAT(WhyNotWith({"\"/z"}), HasSubstr(AsFormer("\"/z")));
}

TEST_F(FormerDataDirTest, OfALineThatIsRefusedToday) {
  for (const auto& [text, former] : std::vector<std::pair<std::string, std::string>>{
           {"data-dir = \"/x\n", "\"/x"}, {"data-dir = /x#1\n", "/x"}, {"data-dir\n", "true"}}) {
    inputs_.file_text = text;
    EXPECT_FALSE(LoadWith({}).ok()) << text;
    EXPECT_THAT(WhyNotWith({former}), HasSubstr(AsFormer(former))) << text;
  }
}

}  // namespace
}  // namespace kvorum
