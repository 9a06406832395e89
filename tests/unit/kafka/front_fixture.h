#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/kafka/front/front.h"
#include "server/kafka/wire/requests.h"
#include "tests/unit/controller/controller_fixture.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum::kafka {

// Connects a Front to a real ActiveController, with sockets and a clock that the test controls.
// Brokers 1 to 3 are unfenced. Broker N listens on port N and fetches on connection N.
class FrontFixture : public controller::ControllerFixture {
 protected:
  static constexpr ConnectionId kClient = 100;

  struct Surroundings : Backend, Host, FencingHost {
    explicit Surroundings(FrontFixture& fixture) : test(fixture) {}

    void Execute(std::string_view, controller::Command command, RequestContext context,
                 Done<controller::CommandReply> done) override {
      test.controller().HandleCommand(
          test.now, command, context, [this, done](absl::StatusOr<controller::CommandReply> reply) {
            if (auto* created =
                    reply.ok() ? std::get_if<v1::CreateTopicsResponse>(&*reply) : nullptr) {
              created->mutable_header()->mutable_committed()->set_offset(test.End().offset.value());
            }
            tasks.emplace_back([done, reply] { done(reply); });
          });
    }
    void Report(std::string_view, controller::BrokerReport report, RequestContext context,
                Done<controller::BrokerReportReply> done) override {
      test.controller().HandleBrokerReport(test.now, report, context, [this, done](auto reply) {
        tasks.emplace_back([done, reply] { done(reply); });
      });
    }
    void DescribeQuorum(std::string_view, Done<v1::DescribeQuorumResponse> done) override {
      tasks.emplace_back([this, done] { done(quorum); });
    }
    void ReadImage(std::string_view, Done<ImagePtr> done) override {
      tasks.emplace_back([this, done] { done(test.committed); });
    }
    void ReadCommitted(OffsetAndEpoch from, size_t max_bytes,
                       publish::CommittedLog::ReadDone done) override {
      tasks.emplace_back(
          [this, from, max_bytes, done] { done(test.UpdatesFrom(from.offset, max_bytes)); });
    }
    void NoteAlive(BrokerId broker) override { alive.insert(broker.value()); }
    void NoteRefused(BrokerId broker, const absl::Status& why) override {
      refused[broker.value()] = std::string(why.message());
    }
    void EndSession(BrokerId broker, BrokerEpoch epoch) override {
      test.controller().EndSession(test.now, broker, epoch);
      test.controller().HandleTimer(test.now);
    }

    Now now() const override { return test.now; }
    void Send(ConnectionId connection, Outgoing bytes) override {
      waiting.erase(connection);
      last_sent = bytes.ToString();
      sent[connection] = std::move(bytes);
    }
    void Close(ConnectionId connection, std::string_view reason) override {
      ASSERT_TRUE(allows_close) << reason;
      closed.insert(connection);
    }
    void Warn(ConnectionId, std::string_view) override {}
    void Encode(std::function<std::string()> work, std::function<void(std::string)> done) override {
      tasks.emplace_back([this, work, done] {
        std::string bytes = work();
        encoded_bytes += bytes.size();
        done(std::move(bytes));
      });
    }

    bool HasHungUp(ConnectionId connection) const override { return hung_up.contains(connection); }
    std::optional<Duration> ProbeSilence(ConnectionId connection) override {
      const auto since = silent_since.find(static_cast<int32_t>(connection % 10));
      return since == silent_since.end() ? Duration::zero() : test.now.now - since->second;
    }
    void TryPort(const std::string&, uint16_t port, std::function<void(PortState)> done) override {
      ++probes[port];
      if (!are_probes_stuck) {
        tasks.emplace_back([this, port, done] { done(ports[port]); });
      }
    }
    void OnFenced(BrokerId broker, std::string_view) override { fenced.push_back(broker.value()); }
    void OnNotFenced(BrokerId broker, std::string_view) override {
      spared.push_back(broker.value());
    }

    FrontFixture& test;
    std::vector<std::function<void()>> tasks;
    std::set<ConnectionId> waiting;  // for a response
    std::set<ConnectionId> hung_up;
    bool allows_close = false;
    std::set<ConnectionId> closed;
    std::map<int, PortState> ports;             // open by default
    std::map<int, int> probes;                  // by port
    std::map<int32_t, TimePoint> silent_since;  // by broker
    std::set<int32_t> alive;
    std::map<int32_t, std::string> refused;  // by broker
    std::string last_sent;
    std::map<ConnectionId, Outgoing> sent;
    size_t encoded_bytes = 0;  // on another thread
    v1::DescribeQuorumResponse quorum;
    bool are_probes_stuck = false;
    std::vector<int32_t> fenced;
    std::vector<int32_t> spared;
  };

  void SetUp() override {
    config.max_idle_interval = Duration(0);
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    log.voters = {KafkaController(9001)};
    Activate();
    Submit(EnableKafka());
    for (const int32_t id : {1, 2, 3}) {
      v1::RegisterBrokerRequest request = AsKafkaBroker(Registration(id));
      request.mutable_endpoints(0)->set_port(id);
      Submit(request);
      CommitAll();
      Beat(id, EpochOf(id), End().offset);
    }
    StartFront(&around);
  }

  // If `followed_for` is set, the node has followed another leader for that long.
  void StartFront(FencingHost* fencing_host, std::optional<Duration> followed_for = std::nullopt) {
    front = std::make_unique<Front>(FrontConfig{.cluster_id = "c",
                                                .generation = kGeneration,
                                                .node_id = NodeId(9001),
                                                .broker_session_timeout = std::chrono::seconds(9),
                                                .static_configs = static_configs},
                                    around, around, nullptr, fencing_host);
    if (followed_for.has_value()) {
      SetLeader(9002);
      now.now += *followed_for;
    }
    SetLeader(9001);
    for (const ConnectionId connection : std::vector<ConnectionId>{1, 2, 3, 11, 12, 13, kClient}) {
      front->OnConnected(connection);
    }
    Settle();
  }
  void SetLeader(int32_t node) {
    front->OnFacts({publish::LeaderView{NodeId(node), kEpoch, End().offset, "", "host", 9093}});
  }

  OffsetAndEpoch End() const { return committed->provenance().position(); }
  std::vector<publish::CommittedUpdate> UpdatesFrom(Offset from,
                                                    size_t max_bytes = SIZE_MAX) const {
    std::vector<publish::CommittedUpdate> updates;
    size_t bytes = 0;
    for (const auto& batch : log.batches) {
      if (batch.base_offset >= from && bytes < max_bytes) {
        updates.push_back({batch.base_offset, batch.end_offset(), batch.epoch,
                           std::make_shared<const std::string>(EncodeRecords(batch.records))});
        bytes += updates.back().payload->size();
      }
    }
    return updates;
  }
  int64_t EpochOf(int32_t id) const {
    return committed->brokers().Find(BrokerId(id))->epoch.value();
  }

  // Commits everything, and runs all callbacks and due timers.
  void Settle() {
    do {
      for (const auto& task : std::exchange(around.tasks, {})) {
        task();
      }
      CommitAll();
      front->OnFacts({ImageSummary(*committed)});
    } while (!around.tasks.empty());
  }
  // Advances the clock, and wakes the Front only at the deadlines that it reports.
  void Pass(Duration duration) {
    const TimePoint end = now.now + duration;
    while (front->NextDeadline() <= end) {
      now.now = std::max(now.now, front->NextDeadline());
      Settle();
    }
    now.now = end;
  }

  template <typename Request>
  void Ask(ConnectionId connection, const Request& request,
           const std::optional<std::string>& client_id = std::nullopt) {
    constexpr Api kApi = Request::kApi;
    const Format format = kApi.FormatOf(kApi.max_version);
    around.waiting.insert(connection);
    front->OnRequest(connection, Encode(RequestHeader{kApi.key, kApi.max_version, 7, client_id},
                                        {.is_flexible = false}) +
                                     Encode(NoFields(), format) + Encode(request, format));
    Settle();
  }
  // Fetches from the committed end.
  void Fetch(int32_t broker, Epoch epoch = kEpoch) {
    Ask(static_cast<ConnectionId>(broker), FetchAt(broker, {End().offset, epoch}));
  }
  static FetchRequest FetchAt(int32_t broker, OffsetAndEpoch from) {
    FetchRequest fetch;
    fetch.cluster_id = "c";
    fetch.replica = {.id = broker};
    fetch.topics.resize(1);
    fetch.topics[0].id = Uuid({0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
    FetchRequest::Partition& position = fetch.topics[0].partitions.emplace_back();
    position.current_leader_epoch = position.last_fetched_epoch = from.epoch.value();
    position.fetch_offset = from.offset.value();
    return fetch;
  }

  StaticConfigs static_configs;
  Surroundings around{*this};
  std::unique_ptr<Front> front;
};

}  // namespace kvorum::kafka
