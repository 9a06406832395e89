#include "server/kafka/kraft_files/kraft_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "client/common/scram/scram.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/kafka/properties/kafka_text.h"
#include "server/kafka/view/records.h"
#include "server/kafka/wire/batch_builder.h"
#include "server/kafka/wire/metadata_records.h"
#include "server/metadata/kafka_features.h"

namespace kvorum::kafka {
namespace {

using FlagPairs = std::map<std::string, std::string, std::less<>>;

// The level of metadata.version before 4.0-IV0.
constexpr int32_t kLevelOfRelease39 = 21;

// Returns an index into kKafkaReleases. Like Kafka, it accepts 4.1, 4.1.2 and 4.1-IV1.
absl::StatusOr<size_t> FindFormatRelease(std::string_view text) {
  int32_t previous_level = kLevelOfRelease39;
  for (size_t i = 0; i < kKafkaReleases.size(); ++i) {
    const std::string_view release = kKafkaReleases[i];
    const int32_t level = kKafkaFeatures.front().level_by_release[i];
    if (text.empty() || text == release || text.starts_with(fmt::format("{}.", release)) ||
        text == fmt::format("{}-IV{}", release, level - previous_level - 1)) {
      return i;
    }
    previous_level = level;
  }
  return InvalidRequest(fmt::format("--release-version {} is not supported; use {} to {}", text,
                                    kKafkaReleases.front(), kKafkaReleases.back()));
}

// Applies one --feature to `levels`.
absl::Status SetFormatFeature(const std::string& flag, bool is_dynamic_quorum,
                              std::map<std::string_view, int32_t>& levels) {
  const size_t equals = flag.find('=');
  const std::string name(Trim(flag.substr(0, equals)));
  const std::optional<int64_t> level = ParseWhole(flag.substr(equals + 1)).value;
  const auto refuse = [&flag](std::string_view why) {
    return InvalidRequest(fmt::format("--feature {}: {}", flag, why));
  };
  if (equals == std::string::npos || !level.has_value()) {
    return refuse("write it as NAME=LEVEL");
  }
  if (name == kKraftVersionFeature) {
    return *level == (is_dynamic_quorum ? 1 : 0)
               ? absl::OkStatus()
               : refuse("the level is 0 with controller.quorum.voters and 1 without it");
  }
  const KafkaFeature* feature = FindKafkaFeature(FromKafkaFeatureName(name));
  if (feature == nullptr) {
    return refuse("Kafka has no feature of this name");
  }
  if (feature->name == kKafkaVersionFeature) {
    return refuse("use --release-version instead");
  }
  if (*level < feature->min_level || *level > feature->max_level()) {
    return refuse(
        fmt::format("the supported levels are {} to {}", feature->min_level, feature->max_level()));
  }
  levels[feature->name] = static_cast<int32_t>(*level);
  return absl::OkStatus();
}

absl::Status AddFormatFeatures(const KraftFormat& format, size_t release, BatchBuilder& batch) {
  std::map<std::string_view, int32_t> levels;
  for (const KafkaFeature& feature : kKafkaFeatures) {
    levels[feature.name] = feature.level_by_release[release];
  }
  for (const std::string& flag : format.features) {
    KVORUM_RETURN_IF_ERROR(SetFormatFeature(flag, format.is_dynamic_quorum, levels));
  }
  for (const KafkaFeature& feature : kKafkaFeatures) {
    if (const int32_t level = levels[feature.name]; level > 0) {
      v1::MetadataRecord record;
      record.mutable_feature_level()->set_name(std::string(feature.name));
      record.mutable_feature_level()->set_level(level);
      AddKafkaRecord(record, batch);
    }
  }
  return absl::OkStatus();
}

// The text of the flag is left out, because a mistake can put the password anywhere in it.
absl::Status BadScramFlag(std::string_view why) {
  return InvalidRequest(
      fmt::format("--add-scram: {}; write it as SCRAM-SHA-256=[name=USER,password=PASSWORD]", why));
}

// Parses KEY=VALUE,... in which a value can be enclosed in double quotes.
absl::StatusOr<FlagPairs> ParseScramPairs(std::string_view text) {
  FlagPairs pairs;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find(','));
    text.remove_prefix(std::min(item.size() + 1, text.size()));
    const size_t equals = item.find('=');
    const std::string_view key = item.substr(0, equals);
    if (equals == std::string_view::npos || (key != "name" && key != "password" && key != "salt" &&
                                             key != "saltedpassword" && key != "iterations")) {
      return BadScramFlag("the keys are name, password, salt, saltedpassword and iterations");
    }
    std::string_view value = item.substr(equals + 1);
    if (value.size() >= 2 && value.starts_with('"') && value.ends_with('"')) {
      value = value.substr(1, value.size() - 2);
    }
    pairs[std::string(key)] = value;
  }
  return pairs;
}

// Sets the salt and the keys of `user`, whose mechanism and iterations are already set.
absl::Status SetScramKeys(FlagPairs& pairs, v1::UserScramCredentialRecord& user) {
  std::string salt = DrawSalt();
  std::string salted;
  if (pairs.contains("salt") && !absl::Base64Unescape(pairs["salt"], &salt)) {
    return BadScramFlag("salt is not base64");
  }
  if (salt.empty()) {
    return BadScramFlag("salt is empty");
  }
  if (pairs.contains("password") == pairs.contains("saltedpassword")) {
    return BadScramFlag("give either password or saltedpassword");
  }
  if (pairs.contains("saltedpassword") &&
      (!pairs.contains("salt") || !absl::Base64Unescape(pairs["saltedpassword"], &salted))) {
    return BadScramFlag("saltedpassword must be base64, and needs a salt");
  }
  const ScramKeys keys =
      pairs.contains("password")
          ? DeriveScramKeys(user.mechanism(), pairs["password"], salt, user.iterations())
          : KeysOfSaltedPassword(user.mechanism(), salted);
  user.set_salt(salt);
  user.set_stored_key(keys.stored_key);
  user.set_server_key(keys.server_key);
  return absl::OkStatus();
}

absl::Status AddScramUser(std::string_view flag, BatchBuilder& batch) {
  constexpr std::string_view kSha256 = "SCRAM-SHA-256=[";
  constexpr std::string_view kSha512 = "SCRAM-SHA-512=[";
  if ((!flag.starts_with(kSha256) && !flag.starts_with(kSha512)) || !flag.ends_with(']')) {
    return BadScramFlag("it needs SCRAM-SHA-256 or SCRAM-SHA-512, and a list in brackets");
  }
  v1::MetadataRecord record;
  v1::UserScramCredentialRecord& user = *record.mutable_user_scram_credential();
  user.set_mechanism(flag.starts_with(kSha256) ? v1::SCRAM_MECHANISM_SHA_256
                                               : v1::SCRAM_MECHANISM_SHA_512);
  flag.remove_prefix(kSha256.size());
  flag.remove_suffix(1);
  KVORUM_ASSIGN_OR_RETURN(FlagPairs pairs, ParseScramPairs(flag));
  if (pairs["name"].empty()) {
    return BadScramFlag("name is missing");
  }
  user.set_user(pairs["name"]);
  const int64_t iterations = pairs.contains("iterations")
                                 ? ParseWhole(pairs["iterations"]).value.value_or(0)
                                 : kMinScramIterations;
  if (iterations < kMinScramIterations || iterations > kMaxScramIterations) {
    return BadScramFlag(
        fmt::format("iterations must be {} to {}", kMinScramIterations, kMaxScramIterations));
  }
  user.set_iterations(static_cast<int32_t>(iterations));
  KVORUM_RETURN_IF_ERROR(SetScramKeys(pairs, user));
  AddKafkaRecord(record, batch);
  return absl::OkStatus();
}

// Returns a file of epoch 0 with the batches that are not empty, and a footer.
std::string FinishCheckpoint(BatchBuilder header, BatchBuilder records, int64_t now_ms) {
  BatchBuilder footer;
  footer.Add(SnapshotFooterRecord());
  std::string bytes;
  int64_t offset = 0;
  for (BatchBuilder* batch : {&header, &records, &footer}) {
    if (const int32_t count = batch->count(); count > 0) {
      batch->Finish(offset, /*epoch=*/0, now_ms, bytes);
      offset += count;
    }
  }
  return bytes;
}

}  // namespace

absl::StatusOr<KraftBootstrap> EncodeKraftBootstrap(const KraftFormat& format) {
  KVORUM_ASSIGN_OR_RETURN(const size_t release, FindFormatRelease(format.release));
  BatchBuilder records;
  KVORUM_RETURN_IF_ERROR(AddFormatFeatures(format, release, records));
  for (const std::string& flag : format.scram_users) {
    KVORUM_RETURN_IF_ERROR(AddScramUser(flag, records));
  }
  BatchBuilder header;
  header.Add(SnapshotHeaderRecord{.last_log_timestamp_ms = format.now_ms});
  KraftBootstrap bootstrap{
      .release = std::string(kKafkaReleases[release]),
      .checkpoint = FinishCheckpoint(std::move(header), std::move(records), format.now_ms),
      .voters_snapshot = {}};
  if (!format.voters.empty()) {
    bootstrap.voters_snapshot =
        EncodeVotersSnapshot(format.voters, format.listener_name, format.now_ms);
  }
  return bootstrap;
}

std::string EncodeVotersSnapshot(const std::vector<v1::KafkaVoter>& voters,
                                 const std::string& listener_name, int64_t now_ms) {
  v1::MetadataRecord quorum;
  quorum.mutable_kafka_quorum()->set_listener_name(listener_name);
  quorum.mutable_kafka_quorum()->mutable_voters()->Add(voters.begin(), voters.end());
  BatchBuilder header;
  header.Add(SnapshotHeaderRecord{.last_log_timestamp_ms = now_ms});
  header.Add(KraftVersionRecord{.kraft_version = 1});
  AddKafkaRecord(quorum, header);
  return FinishCheckpoint(std::move(header), {}, now_ms);
}

std::string EncodeKraftMetaProperties(const std::string& cluster_id, int32_t node_id,
                                      const Uuid& directory_id) {
  return fmt::format("version=1\ncluster.id={}\nnode.id={}\ndirectory.id={}\n", cluster_id, node_id,
                     KafkaIdText(directory_id));
}

}  // namespace kvorum::kafka
