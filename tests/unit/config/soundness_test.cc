// Checks that any settings file is either rejected or parsed correctly.

#include <gtest/gtest.h>

#include "server/config/settings_file.h"
#include "tests/fuzz/host_port.h"
#include "tests/fuzz/settings_file.h"

namespace kvorum::fuzz {
namespace {

TEST(ConfigSoundnessTest, Addresses) {
  for (const char* good : {"c-1.example:7401", "[fe80::1%eth0]:65535"}) {
    EXPECT_EQ(FirstFault(HostPortFault, good), "");
  }
  EXPECT_FALSE(ParseHostPort("a:-0").ok()) << "no port has a sign";
}

TEST(ConfigSoundnessTest, SettingsFiles) {
  EXPECT_EQ(FirstFault(SettingsFileFault,
                       "# c\ndata-dir = \"/x#1\\t\"\nnode-id = 7\nlog-level='debug' # c\n"),
            "");
  EXPECT_EQ(FirstFault(SettingsFileFault, "\r\nquorum-bootstrap-servers = [\"a:1\",\n 'b:2']\r\n"),
            "");
}

TEST(ConfigSoundnessTest, SectionsWithoutAName) {
  for (const char* text : {"[=]\n", "[[;]]\n", "[ .a]\n", "[,\n"}) {
    EXPECT_FALSE(MergeConfig({.file_name = "f", .file_text = text}).ok()) << text;
  }
}

// Without limits, each of these would use gigabytes of memory, run for minutes or overflow the
// stack.
TEST(ConfigSoundnessTest, SettingsFilesThatAreMadeToHurt) {
  constexpr size_t kCount = 200'000;
  const std::string dots = [] {
    std::string text = "a";
    for (size_t i = 0; i < kCount; ++i) {
      text += ".a";
    }
    return text;
  }();
  const std::string line = "data-dir = /x\n";
  for (const std::string& text :
       {dots + " = 1\n", "[" + dots + "]\n", line + "x = {" + dots + " = 1}\n",
        line + "x = " + std::string(kCount, '[') + "\n", line + std::string(kCount, ',') + "\n",
        line + "x = " + std::string(kCount, ',') + "\n"}) {
    EXPECT_FALSE(MergeConfig({.file_name = "f", .file_text = text}).ok()) << text.substr(0, 100);
    EXPECT_EQ(FormerReading(text, "data-dir"), text.starts_with(line) ? "/x" : "");
  }
}

TEST(FormerReadingTest, HeedsSectionsAsEarlierReleasesDid) {
  EXPECT_EQ(FormerReading("[other]\ndata-dir = /x\n", "data-dir"), "");
  EXPECT_EQ(FormerReading("[other]\na = 1\n[Default]\n \"data-dir\" = '/x' # c\r\n", "data-dir"),
            "/x");
  EXPECT_EQ(FormerReading("data-dir = [\"/x\"]\n", "data-dir"), "/x");
}

TEST(FormerReadingTest, SplitsListsAsEarlierReleasesDid) {
  EXPECT_EQ(FormerReading("data-dir = \"/x y\"\n", "data-dir"), "/x y");
  EXPECT_EQ(FormerReading("data-dir = \"/x y#1\"\n", "data-dir"), "/x y");
  EXPECT_EQ(FormerReading("data-dir = /x,", "data-dir"), "/x");
  EXPECT_EQ(FormerReading("data-dir = /x y\n", "data-dir"), "");
  EXPECT_EQ(FormerReading("data-dir = \"/x\", \"/y\"\n", "data-dir"), "");
  EXPECT_EQ(FormerReading("data-dir = /x\ndata-dir = /y\n", "data-dir"), "");
}

}  // namespace
}  // namespace kvorum::fuzz
