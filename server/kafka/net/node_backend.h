#pragma once

#include <functional>
#include <vector>

#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/ports.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::kafka {

// Connects the Kafka loop to the node loop in both directions. Owned by KafkaListener.
class NodeBackend final : public Backend, public CommitListener {
 public:
  // Runs a task on the Kafka loop. Any thread.
  using Post = std::function<void(std::function<void()>)>;

  // `on_facts` is called on the Kafka loop.
  NodeBackend(NodeRunner& runner, RequestObserver& observer, Post post,
              std::function<void(std::vector<Fact>)> on_facts);

  // Backend, on the Kafka loop.
  void Execute(std::string_view api, controller::Command command, RequestContext context,
               Done<controller::CommandReply> done) override;
  void Report(std::string_view api, controller::BrokerReport report, RequestContext context,
              Done<controller::BrokerReportReply> done) override;
  void DescribeQuorum(std::string_view api, Done<v1::DescribeQuorumResponse> done) override;
  void ReadImage(std::string_view api, Done<ImagePtr> done) override;
  void ReadCommitted(OffsetAndEpoch from, size_t max_bytes,
                     publish::CommittedLog::ReadDone done) override;
  void NoteAlive(BrokerId broker) override;
  void EndSession(BrokerId broker, BrokerEpoch epoch) override;
  void Pulse(Duration delay);  // see ListenerPulse
  void NoteEarlyFencing(BrokerId broker, const std::string& text) override;
  void NoteRefused(BrokerId broker, const absl::Status& why) override;
  void NoteBrokerLog(Epoch epoch, const BrokerLog& log) override;
  void ChangeVoters(std::string_view api, VoterChange change, RequestContext context,
                    std::function<void(absl::Status)> done) override;

  // CommitListener, on the node loop.
  void OnCommit(publish::CommittedUpdate update) override {
    facts_.emplace_back(std::move(update));
  }
  void OnImage(ImagePtr image) override { facts_.emplace_back(ImageSummary(*image)); }
  void OnLeader(publish::LeaderView leader) override { facts_.emplace_back(std::move(leader)); }
  void OnFreshness(publish::Freshness freshness) override { facts_.emplace_back(freshness); }
  void Flush() override;

 private:
  template <typename Request, typename Reply>
  void Send(std::string_view api, Request request, RequestContext context, Done<Reply> done);
  // Serves all waiting readers with one read. Only one is in flight, because the node does not
  // charge these reads to the clients. A reader that comes later waits for the next one.
  void ReadImageForAll(std::string_view api);

  NodeRunner& runner_;
  RequestObserver& observer_;
  const Post post_;
  const std::function<void(std::vector<Fact>)> on_facts_;
  std::vector<Done<ImagePtr>> image_readers_;
  bool is_reading_image_ = false;
  std::vector<Fact> facts_;  // node loop only
};

}  // namespace kvorum::kafka
