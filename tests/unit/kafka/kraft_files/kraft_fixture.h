#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "server/backup/backup.h"
#include "server/kafka/kraft_files/import.h"
#include "server/kafka/wire/batch_builder.h"
#include "tests/fuzz/scratch_file.h"

namespace kvorum::kafka {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr Uuid Id(uint8_t number) {
  return Uuid({7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, number});
}

inline RegisterBrokerRecord KraftBroker(uint8_t id, std::vector<Uuid> log_dirs = {}) {
  return {.broker_id = id,
          .incarnation_id = Id(id),
          .broker_epoch = id,
          .listeners = {{"PLAINTEXT", "broker", 9092, 0}},
          .features = {{"metadata.version", 7, 33}},
          .fenced = false,
          .log_dirs = log_dirs.empty() ? std::vector{Id(100 + id)} : log_dirs};
}

inline PartitionRecord KraftPartition(const Uuid& topic, const std::vector<int32_t>& replicas) {
  return {.topic_id = topic,
          .replicas = replicas,
          .isr = replicas,
          .leader = replicas.front(),
          .directories = std::vector<Uuid>(replicas.size())};
}

// The bytes of a segment or a snapshot.
struct LogBytes {
  int64_t next = 0;
  int32_t epoch = 1;
  std::string bytes;

  // Appends one batch.
  LogBytes& Add(const auto&... records) {
    BatchBuilder batch;
    (batch.Add(records), ...);
    batch.Finish(next, epoch, 1'000, bytes);
    next += sizeof...(records);
    return *this;
  }
  // Appends five records: a level, a config and three brokers.
  LogBytes& AddCluster() {
    return Add(FeatureLevelRecord{"metadata.version", 25},
               ConfigRecord{kBrokerResource, "", "min.insync.replicas", "2"})
        .Add(KraftBroker(1), KraftBroker(2), KraftBroker(3));
  }
  LogBytes& AddTopic(const std::string& name, uint8_t id) {
    return Add(TopicRecord{name, Id(id)}, KraftPartition(Id(id), {1, 2, 3}));
  }
};

// Writes the directories of KRaft controllers, and imports them. By default the quorum is static
// and has the one voter 9001.
class KraftFixture : public ::testing::Test {
 protected:
  std::string Directory(int32_t node = 9001) {
    const std::string path = fmt::format("{}/{}", scratch_.path(), node);
    if (std::filesystem::create_directories(path + "/__cluster_metadata-0")) {
      scratch_.Write(
          path + "/meta.properties",
          fmt::format("#comment\nversion=1\ncluster.id=abc\nnode.id={}\ndirectory.id={}\n", node,
                      KafkaIdText(Id(static_cast<uint8_t>(node % 100)))));
    }
    return path;
  }
  void WriteFile(const std::string& name, const std::string& bytes, int32_t node = 9001) {
    scratch_.Write(Directory(node) + "/__cluster_metadata-0/" + name, bytes);
  }
  void WriteSegment(const std::string& bytes, int64_t base = 0, int32_t node = 9001) {
    WriteFile(fmt::format("{:020}.log", base), bytes, node);
  }

  // Returns the obstacles, each with its remedy.
  std::vector<std::string> Import(const std::vector<int32_t>& nodes = {9001}) {
    request_.directories.clear();
    for (const int32_t node : nodes) {
      request_.directories.push_back(Directory(node));
    }
    request_.properties_file = scratch_.path() + "/controller.properties";
    scratch_.Write(request_.properties_file, properties_);
    result_ = ImportKraft(request_);
    return Obstacles();
  }
  // Returns the obstacles of `result_`, and loads its backup.
  std::vector<std::string> Obstacles() {
    std::vector<std::string> obstacles;
    for (const auto& obstacle : result_.report.obstacles()) {
      EXPECT_NE(obstacle.remedy(), "");
      obstacles.push_back(obstacle.problem() + " " + obstacle.remedy());
    }
    EXPECT_EQ(result_.backup.empty(),
              request_.is_check || !obstacles.empty() || !result_.founding_obstacle.empty());
    if (backup::BackupLoader loader; !result_.backup.empty()) {
      EXPECT_TRUE(loader.Add(result_.backup).ok());
      backup_ = loader.Finish().value();
    }
    return obstacles;
  }

  const MetadataImage& image() const { return *backup_.image; }
  Partition PartitionOf(std::string_view topic) const {
    return image().topics().Find(topic)->partitions.Find(0).value();
  }
  std::vector<std::string> TopicNames() const {
    std::vector<std::string> names;
    for (const auto& [name, topic] : image().topics().by_name) {
      names.emplace_back(name);
    }
    return names;
  }
  // Leaves out the note that every static quorum gets.
  std::vector<std::string> notes() const {
    std::vector<std::string> all(result_.report.notes().begin(), result_.report.notes().end());
    std::erase_if(all, [](const auto& note) { return note.starts_with("The first of every"); });
    return all;
  }

  fuzz::ScratchDirectory scratch_;
  std::string properties_ =
      "process.roles=controller\ncontroller.listener.names=CONTROLLER\n"
      "controller.quorum.voters=9001@c1:9093\n";
  ImportRequest request_;
  ImportResult result_;
  backup::Backup backup_;
};

// The properties of a controller with mutual TLS and an authorizer.
inline constexpr char kSecuredProperties[] =
    "listener.security.protocol.map=CONTROLLER:SSL\nssl.client.auth=required\n"
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";

}  // namespace kvorum::kafka
