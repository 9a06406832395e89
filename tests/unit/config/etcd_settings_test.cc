#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "server/base/errors.h"
#include "server/config/config_loader.h"
#include "server/config/listeners.h"

namespace kvorum {
namespace {

// Returns the URL that a controller with these flags advertises, or why it refuses them.
std::string EtcdUrlWith(std::map<std::string, std::string> flags) {
  flags.emplace("etcd-listener", "127.0.0.1:12379");
  ConfigInputs inputs;
  inputs.flags = {flags.begin(), flags.end()};
  const absl::StatusOr<LoadedConfig> loaded = MergeConfig(inputs);
  return loaded.ok() ? EtcdUrl(loaded->config) : MessageOf(loaded.status());
}

TEST(EtcdSettingsTest, TheUrlFollowsTheAdvertisedAddressAndTls) {
  EXPECT_EQ(EtcdUrlWith({}), "http://127.0.0.1:12379");
  EXPECT_EQ(EtcdUrlWith({{"etcd-listener", "off"}}), "");
  EXPECT_EQ(EtcdUrlWith({{"etcd-advertised", "[::1]:1"}, {"tls-directory", "a"}}),
            "https://[::1]:1");
  EXPECT_EQ(EtcdUrlWith({{"tls-directory", "a"}, {"etcd-tls-directory", "OFF"}}),
            "http://127.0.0.1:12379");
}

TEST(EtcdSettingsTest, RefusesConflictsAndValuesOutOfRange) {
  using ::testing::HasSubstr;
  EXPECT_THAT(EtcdUrlWith({{"kafka-listener", "127.0.0.1:1"}}), HasSubstr("exclude each other"));
  EXPECT_THAT(EtcdUrlWith({{"etcd-tls-directory", "a"}}), HasSubstr("needs tls-directory"));
  EXPECT_THAT(EtcdUrlWith({{"etcd-listener", "off"}, {"etcd-advertised", "a:1"}}),
              HasSubstr("needs etcd-listener"));
  EXPECT_THAT(EtcdUrlWith({{"etcd-advertised", "0.0.0.0:1"}}), HasSubstr("not an address"));
  EXPECT_THAT(EtcdUrlWith({{"client-listener", "0.0.0.0:12379"}}), HasSubstr("the same address"));
  EXPECT_THAT(EtcdUrlWith({{"etcd-max-request-bytes", "4MiB"}}), HasSubstr("to 3145728"));
  EXPECT_THAT(EtcdUrlWith({{"etcd-max-txn-ops", "1001"}}), HasSubstr("to 1000"));
}

}  // namespace
}  // namespace kvorum
