#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/kafka/front/front.h"
#include "server/kafka/net/absent_node.h"
#include "server/kafka/wire/requests.h"

namespace kvorum::kafka {
namespace {

// A node that answers nothing, with a clock that the test sets.
class HungNode : public AbsentNode, public Host {
 public:
  Now now() const override { return time; }
  void Send(ConnectionId, Outgoing bytes) override { response = bytes.ToString(); }
  void Close(ConnectionId, std::string_view reason) override { FAIL() << reason; }
  void Warn(ConnectionId, std::string_view problem) override { FAIL() << problem; }
  void Encode(std::function<std::string()>, std::function<void(std::string)>) override {}
  void TryPort(const std::string&, uint16_t, std::function<void(PortState)>) override {}

  Now time{};
  std::string response;
};

template <typename Request>
typename Request::Response Ask(Front& front, HungNode& node, const Request& request) {
  constexpr Api kApi = Request::kApi;
  const Format format = kApi.FormatOf(kApi.max_version);
  node.response.clear();
  front.OnRequest(1, Encode(RequestHeader{kApi.key, kApi.max_version, 7, std::nullopt},
                            {.is_flexible = false}) +
                         Encode(NoFields(), format) + Encode(request, format));
  int32_t correlation_id = 0;
  NoFields header_tags;
  typename Request::Response response;
  Reader(node.response, format)(correlation_id, header_tags, response);
  EXPECT_EQ(correlation_id, 7);
  return response;
}

TEST(KafkaLease, LeaderWhoseNodeHangsSendsItsBrokersAway) {
  HungNode node;
  Front front({.cluster_id = "c", .generation = 0, .node_id = NodeId(9001)}, node, node);
  ImageSummary image;
  image.end = {Offset(10), Epoch(3)};
  image.kafka.cluster = std::make_shared<v1::KafkaClusterRecord>();
  const TimePoint stale_at = node.time.now + std::chrono::seconds(4);
  front.OnFacts({image, publish::LeaderView{NodeId(9001), Epoch(3), Offset(10), "", "host", 9093},
                 publish::Freshness{stale_at}});
  front.OnConnected(1);

  FetchRequest fetch;
  fetch.topics.resize(1);
  fetch.topics[0].id = Uuid({0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
  FetchRequest::Partition& position = fetch.topics[0].partitions.emplace_back();
  position.current_leader_epoch = position.last_fetched_epoch = 3;
  position.fetch_offset = 10;
  const auto fetch_error = [&] {
    return Ask(front, node, fetch).topics.at(0).partitions.at(0).error_code;
  };
  const auto code = [](ErrorReason reason) { return GetErrorInfo(reason).kafka_code; };
  EXPECT_EQ(fetch_error(), code(ErrorReason::NOT_LEADER_OR_FOLLOWER));  // carries the address
  EXPECT_EQ(fetch_error(), 0);

  node.time.now = stale_at;
  EXPECT_EQ(fetch_error(), code(ErrorReason::BROKER_NOT_AVAILABLE));
  EXPECT_EQ(Ask(front, node, EnvelopeRequest()).error_code, code(ErrorReason::NOT_CONTROLLER));

  front.OnFacts({publish::Freshness{stale_at + std::chrono::seconds(4)}});
  EXPECT_EQ(fetch_error(), 0);
}

}  // namespace
}  // namespace kvorum::kafka
