// Many brokers that need metadata at once. These tests count translations and copies, not time.
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>

#include "server/kafka/view/log_view.h"
#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

class FleetTest : public FrontFixture {
 protected:
  static constexpr int32_t kFirst = 1'000;  // a broker's id is also that of its connection
  static constexpr int32_t kLast = 1'040;
  static constexpr int32_t kLimit = 8 << 20;

  // Commits `batches` records of `bytes` each.
  void Grow(int batches, size_t bytes = 30'000) {
    const Offset from = End().offset;
    for (int i = 0; i < batches; ++i) {
      v1::AlterConfigsRequest request;
      auto& item = *request.add_resources();
      item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
      auto& operation = *item.add_operations();
      operation.set_operation(v1::CONFIG_OPERATION_SET);
      operation.set_name("plugin.key" + std::to_string(++keys_));
      operation.set_value(std::string(bytes, 'x'));
      Submit(request);
    }
    CommitAll();
    const auto updates = UpdatesFrom(from);
    ASSERT_EQ(std::ssize(updates), batches);
    std::vector<Fact> facts(updates.begin(), updates.end());
    facts.emplace_back(ImageSummary(*committed));
    front->OnFacts(facts);
    Settle();
  }
  void Connect(int32_t broker) {
    front->OnConnected(broker);
    Fetch(broker);  // the first response is a redirect
  }
  void FetchFrom(int32_t broker, Offset offset, int32_t limit = kLimit) {
    FetchRequest request = FetchAt(broker, {offset, kEpoch});
    request.max_bytes = limit;
    request.max_wait_ms = 500;
    Ask(broker, request);
  }
  void FetchPart(int32_t broker, SnapshotPosition id, size_t position) {
    FetchSnapshotRequest request;
    request.replica_id = broker;
    request.max_bytes = kLimit;
    request.topics.resize(1);
    request.topics[0].name = kKafkaMetadataTopic;
    request.topics[0].partitions = {{0, kEpoch.value(), id, static_cast<int64_t>(position)}};
    Ask(broker, request);
  }
  bool Waits(int32_t broker) const { return around.waiting.contains(broker); }

  // Decodes the broker's last response, whose payload must not be a copy.
  template <typename Request>
  typename Request::Response::Partition Received(int32_t broker) {
    const Outgoing& sent = around.sent.at(broker);
    EXPECT_LT(sent.own.size(), 200U);
    for (const SharedBytes& part : sent.shared) {
      buffers_.insert(part.owner);
    }
    const std::string bytes = sent.ToString();
    typename Request::Response response;
    Reader(std::string_view(bytes).substr(5),
           Request::kApi.FormatOf(Request::kApi.max_version))(response);
    return response.topics.at(0).partitions.at(0);
  }
  SnapshotPosition AskForSnapshot(int32_t broker) {
    FetchFrom(broker, Offset(0));
    return Received<FetchRequest>(broker).snapshot_id.value();
  }
  size_t DistinctBytes() const {
    size_t bytes = 0;
    for (const auto& buffer : buffers_) {
      bytes += buffer->size();
    }
    return bytes;
  }

  int keys_ = 0;
  std::set<std::shared_ptr<const std::string>> buffers_;
};

TEST_F(FleetTest, BrokersThatAreBehindShareOneTranslationOfWholeBatches) {
  std::map<size_t, Offset> offsets = {{0, End().offset}};  // by the bytes before them
  Grow(100);
  std::string expected;
  for (const auto& update : UpdatesFrom(offsets[0])) {
    expected += ToKafkaBatch(update);
    offsets[expected.size()] = update.to;
  }
  for (int32_t broker = kFirst; broker < kLast; ++broker) {
    Connect(broker);
    // Each starts earlier than the one before it.
    for (size_t at = std::next(offsets.begin(), kLast - 1 - broker)->first; at < expected.size();) {
      FetchFrom(broker, offsets.at(at), broker == kFirst ? 1 : kLimit);
      ASSERT_FALSE(Waits(broker));
      const std::string bytes = Received<FetchRequest>(broker).records->data;
      ASSERT_TRUE(!bytes.empty() && expected.compare(at, bytes.size(), bytes) == 0);
      at += bytes.size();
    }
    front->OnClosed(broker);
  }
  EXPECT_EQ(around.encoded_bytes, expected.size());
  EXPECT_EQ(DistinctBytes(), expected.size());
}

TEST_F(FleetTest, TheCacheServesOnlyKnownPositionsAndDropsUnusedRanges) {
  const OffsetAndEpoch start = End();
  Grow(3);
  TranslatedLog cache(around, around, [] {});
  const auto miss = [&](OffsetAndEpoch from) {
    return std::get<TranslatedLog::Miss>(cache.Read(from, End().offset, 1));
  };
  EXPECT_EQ(miss(start), TranslatedLog::Miss::kPending);
  Settle();
  EXPECT_EQ(miss({start.offset, Epoch(1)}), TranslatedLog::Miss::kNotInLog);
  const OffsetAndEpoch later = End();
  Grow(1);
  Pass(2 * TranslatedLog::kKeptAfterUse);
  miss(later);
  Settle();
  EXPECT_EQ(miss(start), TranslatedLog::Miss::kPending);
}

TEST_F(FleetTest, DownloadsShareOneSnapshotAndWaitTheirTurn) {
  Grow(100);
  for (int32_t broker = kLast - 1; broker >= kFirst; --broker) {
    Connect(broker);  // as if the TLS handshakes finished in reverse order
  }
  SnapshotPosition id;
  for (int32_t broker = kFirst; broker < kLast; ++broker) {
    id = AskForSnapshot(broker);
    FetchPart(broker, id, 0);
    EXPECT_EQ(Waits(broker), broker >= kFirst + 16);
  }
  EXPECT_EQ(Received<FetchSnapshotRequest>(kFirst).bytes.data.size(), 1U << 20);
  FetchPart(kFirst, id, 1 << 20);
  EXPECT_TRUE(Waits(kFirst));
  EXPECT_FALSE(Waits(kFirst + 16));
  // Although no broker confirms its part, every request makes progress before it times out.
  Pass(SendWindow::kMaxTransit);
  for (int32_t broker = kFirst; broker < kLast; ++broker) {
    ASSERT_FALSE(Waits(broker));
    EXPECT_FALSE(Received<FetchSnapshotRequest>(broker).bytes.data.empty());
  }
  EXPECT_EQ(around.encoded_bytes, ToKafkaSnapshot(committed).size());
  EXPECT_EQ(buffers_.size(), 1U);
}

TEST_F(FleetTest, SlowDownloadsKeepTheirSnapshotsAndDoNotBlockNewBrokers) {
  std::map<int32_t, SnapshotPosition> downloads;
  for (int32_t broker = kFirst; broker < kFirst + 5; ++broker) {
    Grow(1, 10);
    Connect(broker);
    downloads[broker] = AskForSnapshot(broker);
    EXPECT_EQ(downloads[broker].end_offset, End().offset.value());
    Pass(std::chrono::seconds(20));
    for (const auto& [slow, id] : downloads) {
      FetchPart(slow, id, 0);
      EXPECT_EQ(Received<FetchSnapshotRequest>(slow).error_code, 0);
    }
  }
}

TEST_F(FleetTest, SustainedWritesArePacedButALoneChangeIsNot) {
  Connect(kFirst);
  Fetch(kFirst);
  const auto is_delayed = [this] {
    FetchFrom(kFirst, End().offset);
    Grow(1, 10);
    return Waits(kFirst);
  };
  for (int i = 0; i < FetchPacer::kBurst; ++i) {
    EXPECT_FALSE(is_delayed());
  }
  EXPECT_TRUE(is_delayed());
  Pass(FetchPacer::kMaxInterval);
  EXPECT_EQ(Received<FetchRequest>(kFirst).high_watermark, End().offset.value());
  EXPECT_FALSE(is_delayed());
  EXPECT_EQ(around.encoded_bytes, 0U);
}

TEST_F(FleetTest, TheListenersDelayFencesNoBrokerButSilenceDoes) {
  using Pulse = controller::ListenerPulse;
  std::map<BrokerId, std::string> reasons;
  controller().SetFenceObserver(
      [&](BrokerId broker, std::string_view why) { reasons[broker] = why; });
  const auto pulse = [this](int times, Duration delay) {
    for (int i = 0; i < times; ++i) {
      RunTimersFor(Pulse::kInterval + delay);
      controller().NoteListenerPulse(now, delay);
    }
  };
  pulse(1, {});
  pulse(3, std::chrono::seconds(20));
  EXPECT_EQ(controller().liveness()->ListenerOverload(), std::chrono::seconds(20));
  pulse(6, {});
  EXPECT_TRUE(reasons.empty());
  pulse(20, {});
  EXPECT_EQ(controller().liveness()->ListenerOverload(), Duration::zero());
  EXPECT_EQ(reasons[BrokerId(3)], "it sent no heartbeat within the session timeout");
}

}  // namespace
}  // namespace kvorum::kafka
