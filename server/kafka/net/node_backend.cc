#include "server/kafka/net/node_backend.h"

#include <map>
#include <string>
#include <utility>

#include "server/kafka/wire/requests.h"
#include "server/runtime/dispatcher.h"

namespace kvorum::kafka {
namespace {

// Returns the label of a Kafka API in the request metrics, with static storage.
std::string_view MethodLabel(std::string_view api) {
  static const auto* const by_api = [] {
    auto* labels = new std::map<std::string_view, std::string>;
    AllRequests::ForEach([labels]<typename Request>(RequestType<Request>) {
      (*labels)[Request::kApi.name] = "Kafka/" + std::string(Request::kApi.name);
    });
    return labels;
  }();
  return by_api->at(api);
}

// Returns a callback for the node loop, which counts the reply and passes it to the Kafka loop.
template <typename Reply>
auto CountAndPost(const RequestMeter& meter, const NodeBackend::Post& post, Done<Reply> done) {
  return [meter, &post, done = std::move(done)](absl::StatusOr<Reply> reply) {
    meter.Count(reply.status());
    post([done, reply = std::move(reply)]() mutable { done(std::move(reply)); });
  };
}

}  // namespace

NodeBackend::NodeBackend(NodeRunner& runner, RequestObserver& observer, Post post,
                         std::function<void(std::vector<Fact>)> on_facts)
    : runner_(runner),
      observer_(observer),
      post_(std::move(post)),
      on_facts_(std::move(on_facts)) {}

template <typename Request, typename Reply>
void NodeBackend::Send(std::string_view api, Request request, RequestContext context,
                       Done<Reply> done) {
  constexpr auto kKind = KindOf<Request>();
  const RequestMeter meter{observer_, MethodLabel(api), kKind.request_class, ReadSteadyTime()};
  Dispatch(runner_, kKind, meter, std::move(request), std::move(context),
           CountAndPost<Reply>(meter, post_, std::move(done)));
}

void NodeBackend::Execute(std::string_view api, controller::Command command, RequestContext context,
                          Done<controller::CommandReply> done) {
  Send(api, std::move(command), std::move(context), std::move(done));
}

void NodeBackend::Report(std::string_view api, controller::BrokerReport report,
                         RequestContext context, Done<controller::BrokerReportReply> done) {
  Send(api, std::move(report), std::move(context), std::move(done));
}

void NodeBackend::DescribeQuorum(std::string_view api, Done<v1::DescribeQuorumResponse> done) {
  const RequestMeter meter{observer_, MethodLabel(api), RequestClass::kRead, ReadSteadyTime()};
  runner_.Call(Lane::kControl,
               CountAndPost<v1::DescribeQuorumResponse>(meter, post_, std::move(done)),
               [](Node& node, Now now, auto reply) {
                 node.requests().HandleReadQuorum(now, std::move(reply));
               });
}

void NodeBackend::ReadImage(std::string_view api, Done<ImagePtr> done) {
  image_readers_.push_back(std::move(done));
  if (!is_reading_image_) {
    ReadImageForAll(api);
  }
}

void NodeBackend::ReadImageForAll(std::string_view api) {
  is_reading_image_ = true;
  const auto answer = [this, api, readers = std::exchange(image_readers_, {})](
                          const absl::StatusOr<ImagePtr>& image) {
    is_reading_image_ = false;
    if (!image_readers_.empty()) {
      ReadImageForAll(api);
    }
    for (const Done<ImagePtr>& reader : readers) {
      reader(image);
    }
  };
  const RequestMeter meter{observer_, MethodLabel(api), RequestClass::kPatient, ReadSteadyTime()};
  runner_.Call(Lane::kControl, CountAndPost<ImagePtr>(meter, post_, answer),
               [](Node& node, Now now, auto reply) {
                 node.requests().HandleReadImage(now, std::move(reply));
               });
}

void NodeBackend::ReadCommitted(OffsetAndEpoch from, size_t max_bytes,
                                publish::CommittedLog::ReadDone done) {
  runner_.Tell([this, from, max_bytes, done = std::move(done)](Node& node, Now now) {
    node.HandleReadCommitted(now, from, max_bytes, [this, done](auto updates) {
      post_([done, updates = std::move(updates)]() mutable { done(std::move(updates)); });
    });
  });
}

void NodeBackend::NoteAlive(BrokerId broker) {
  runner_.Tell([broker](Node& node, Now now) { node.requests().HandleBrokerAlive(now, broker); });
}

void NodeBackend::EndSession(BrokerId broker, BrokerEpoch epoch) {
  runner_.Tell([broker, epoch](Node& node, Now now) {
    node.requests().HandleBrokerLost(now, broker, epoch);
  });
}

void NodeBackend::Pulse(Duration delay) {
  runner_.Tell([delay](Node& node, Now now) { node.requests().HandleListenerPulse(now, delay); });
}

void NodeBackend::NoteEarlyFencing(BrokerId broker, const std::string& text) {
  runner_.Tell(
      [broker, text](Node& node, Now) { node.requests().HandleEarlyFencing(broker, text); });
}

void NodeBackend::NoteRefused(BrokerId broker, const absl::Status& why) {
  runner_.Tell([broker, why](Node& node, Now now) {
    node.requests().HandleBrokerRefused(now, broker, why);
  });
}

void NodeBackend::NoteBrokerLog(Epoch epoch, const BrokerLog& log) {
  runner_.Tell(
      [epoch, log](Node& node, Now now) { node.requests().HandleBrokerLog(now, epoch, log); });
}

void NodeBackend::ChangeVoters(std::string_view api, VoterChange change, RequestContext context,
                               std::function<void(absl::Status)> done) {
  Send<QuorumCommand, QuorumReply>(
      api, std::visit([](const auto& request) { return QuorumCommand(request); }, change),
      std::move(context),
      [done = std::move(done)](const absl::StatusOr<QuorumReply>& reply) { done(reply.status()); });
}

void NodeBackend::Flush() {
  if (!facts_.empty()) {
    post_([this, facts = std::exchange(facts_, {})]() mutable { on_facts_(std::move(facts)); });
  }
}

}  // namespace kvorum::kafka
