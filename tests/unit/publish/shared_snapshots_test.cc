#include "server/publish/shared_snapshots.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "server/publish/snapshot_reader.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum::publish {
namespace {

TEST(SharedSnapshotsTest, ReadersGetTheSameBytesAndShareThemWithinTheBudget) {
  World world;
  world.AddBrokers({1, 2, 3});
  for (int i = 0; i < 300; ++i) {
    world.AddTopic("topic-" + std::to_string(i), {{1, 2, 3}, {3, 2, 1}});
  }
  PublisherConfig config;
  config.max_message_bytes = 2'000;
  std::set<std::string> streams;
  std::vector<size_t> encoded_bytes;
  for (const size_t budget : {1'000'000, 10'000, 1}) {
    SharedSnapshots snapshots(budget);
    std::vector<SnapshotReader> readers;
    while (readers.size() < 10) {
      readers.emplace_back(world.shared_image(), nullptr, config, snapshots);
    }
    std::set<SharedBytes> buffers;
    size_t& encoded = encoded_bytes.emplace_back();
    for (SnapshotReader& reader : readers) {
      std::string stream;
      for (bool is_done = false; !is_done;) {
        MessageBuilder message(config.max_message_bytes);
        is_done = reader.AddTo(message);
        for (const SharedBytes& part : message.delivery()) {
          stream += *part;
          encoded += buffers.insert(part).second ? part->size() : 0;
        }
      }
      streams.insert(stream);
    }
  }
  ASSERT_EQ(streams.size(), 1U);
  EXPECT_LT(encoded_bytes[0], streams.begin()->size() * 11 / 10);
  EXPECT_GT(encoded_bytes[1], 2 * encoded_bytes[0]);
  EXPECT_GT(encoded_bytes[2], encoded_bytes[1]);
}

}  // namespace
}  // namespace kvorum::publish
