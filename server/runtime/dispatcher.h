#pragma once

#include <cstdint>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "server/node/client_requests.h"
#include "server/runtime/clock.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum {

template <typename Argument, typename Reply>
using RequestHandler = void (ClientRequests::*)(Now, Argument, const RequestContext&,
                                                ClientRequests::Done<Reply>);

// A kind of request: its lane, the method of ClientRequests that answers it, and its latency class.
template <typename Argument, typename Answer>
struct CallKind {
  using Request = std::remove_cvref_t<Argument>;  // a message, or a variant of several
  using Reply = Answer;

  Lane lane;
  RequestHandler<Argument, Reply> handle;
  RequestClass request_class;
};
template <typename Argument, typename Reply>
CallKind(Lane, RequestHandler<Argument, Reply>, RequestClass) -> CallKind<Argument, Reply>;

// Heartbeats and the requests that an operator needs during an incident do not wait behind clients.
inline constexpr std::tuple kCallKinds = {
    CallKind{Lane::kClient, &ClientRequests::HandleCommand, RequestClass::kWrite},
    CallKind{Lane::kClient, &ClientRequests::HandleQuery, RequestClass::kRead},
    CallKind{Lane::kClient, &ClientRequests::HandleAwaitApplied, RequestClass::kPatient},
    CallKind{Lane::kUrgent, &ClientRequests::HandleBrokerReport, RequestClass::kSession},
    CallKind{Lane::kUrgent, &ClientRequests::HandleRenewSession, RequestClass::kSession},
    CallKind{Lane::kClient, &ClientRequests::HandleAcquireLock, RequestClass::kPatient},
    CallKind{Lane::kUrgent, &ClientRequests::HandleDescribeQuorum, RequestClass::kRead},
    CallKind{Lane::kUrgent, &ClientRequests::HandleDescribeCluster, RequestClass::kRead},
    CallKind{Lane::kUrgent, &ClientRequests::HandleQuorumChange, RequestClass::kPatient},
    CallKind{Lane::kUrgent, &ClientRequests::HandleTriggerSnapshot, RequestClass::kPatient},
    CallKind{Lane::kClient, &ClientRequests::HandleDigestMetadata, RequestClass::kPatient},
    CallKind{Lane::kClient, &ClientRequests::HandleListCommits, RequestClass::kPatient},
    CallKind{Lane::kUrgent, &ClientRequests::HandleDownloadBackup, RequestClass::kPatient},
};

// Returns the kind whose handler takes `Request`, directly or in a variant.
template <typename Request, size_t kIndex = 0>
constexpr auto KindOf() {
  static_assert(kIndex < std::tuple_size_v<decltype(kCallKinds)>,
                "nothing answers this request: name it in server/metadata/commands.h");
  using Taken = typename std::tuple_element_t<kIndex, decltype(kCallKinds)>::Request;
  if constexpr (std::is_same_v<Request, Taken> ||
                std::is_constructible_v<Taken, std::in_place_type_t<Request>>) {
    return std::get<kIndex>(kCallKinds);
  } else {
    return KindOf<Request, kIndex + 1>();
  }
}

// Returns true if the caller wants the reply only after brokers have applied the write.
template <typename Request>
bool WaitsForBrokers(const Request& request) {
  if constexpr (requires { request.options().wait(); }) {
    return request.options().wait() > v1::WAIT_COMMITTED;
  }
  return false;
}
template <typename... Requests>
bool WaitsForBrokers(const std::variant<Requests...>& request) {
  return std::visit([](const auto& inner) { return WaitsForBrokers(inner); }, request);
}

// Counts the reply to one request in the metrics.
struct RequestMeter {
  RequestObserver& observer;
  std::string_view method;  // must outlive the observer
  RequestClass request_class = RequestClass::kPatient;
  TimePoint begin{};  // zero: the duration is not measured

  void Count(const absl::Status& status) const {
    observer.OnAnswered({.method = method,
                         .code = status.code(),
                         .request_class = request_class,
                         .took = begin == TimePoint() ? Duration() : ReadSteadyTime() - begin});
  }
};

// Sends a request from any listener to the node loop. `done` is called once with the reply, on that
// loop, or inside this call if the lane is full. Any thread.
template <typename Kind, typename Done>
void Dispatch(NodeRunner& runner, const Kind& kind, const RequestMeter& meter,
              typename Kind::Request request, RequestContext context, Done done) {
  // The time in the queue is measured for one request in 16.
  thread_local uint32_t calls = 0;
  const TimePoint queued = calls++ % 16 == 0 ? meter.begin : TimePoint();
  runner.Call(kind.lane, std::move(done),
              [handle = kind.handle, request = std::move(request), context = std::move(context),
               queued, &observer = meter.observer](Node& node, Now now, auto reply) mutable {
                if (queued != TimePoint()) {
                  observer.OnDequeued(ReadSteadyTime() - queued);
                }
                (node.requests().*handle)(now, std::move(request), context, std::move(reply));
              });
}

}  // namespace kvorum
