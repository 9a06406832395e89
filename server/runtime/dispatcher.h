#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/budget.h"
#include "server/base/status_macros.h"
#include "server/controller/request_size.h"
#include "server/node/client_requests.h"
#include "server/runtime/clock.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_budgets.h"
#include "server/runtime/request_observer.h"

namespace kvorum {

template <typename Argument, typename Reply>
using RequestHandler = void (ClientRequests::*)(Now, Argument, const RequestContext&,
                                                ClientRequests::Done<Reply>);

// A kind of request: its lane and budget, the method of ClientRequests that answers it, and its
// latency class.
template <typename Argument, typename Answer>
struct CallKind {
  using Request = std::remove_cvref_t<Argument>;  // a message, or a variant of several
  using Reply = Answer;

  Lane lane;
  RequestPool pool;
  RequestHandler<Argument, Reply> handle;
  RequestClass request_class;
};
template <typename Argument, typename Reply>
CallKind(Lane, RequestPool, RequestHandler<Argument, Reply>, RequestClass)
    -> CallKind<Argument, Reply>;

// Heartbeats and the requests that an operator needs during an incident do not wait behind clients.
inline constexpr std::tuple kCallKinds = {
    CallKind{Lane::kClient, RequestPool::kWrites, &ClientRequests::HandleCommand,
             RequestClass::kWrite},
    CallKind{Lane::kClient, RequestPool::kReads, &ClientRequests::HandleQuery, RequestClass::kRead},
    CallKind{Lane::kClient, RequestPool::kWaits, &ClientRequests::HandleAwaitApplied,
             RequestClass::kPatient},
    CallKind{Lane::kUrgent, RequestPool::kBrokers, &ClientRequests::HandleBrokerReport,
             RequestClass::kSession},
    CallKind{Lane::kControl, RequestPool::kControl, &ClientRequests::HandleRenewSession,
             RequestClass::kSession},
    CallKind{Lane::kClient, RequestPool::kWaits, &ClientRequests::HandleAcquireLock,
             RequestClass::kPatient},
    CallKind{Lane::kControl, RequestPool::kControl, &ClientRequests::HandleDescribeQuorum,
             RequestClass::kRead},
    CallKind{Lane::kControl, RequestPool::kControl, &ClientRequests::HandleDescribeCluster,
             RequestClass::kRead},
    CallKind{Lane::kControl, RequestPool::kControl, &ClientRequests::HandleQuorumChange,
             RequestClass::kPatient},
    CallKind{Lane::kControl, RequestPool::kControl, &ClientRequests::HandleTriggerSnapshot,
             RequestClass::kPatient},
    CallKind{Lane::kClient, RequestPool::kReads, &ClientRequests::HandleDigestMetadata,
             RequestClass::kPatient},
    CallKind{Lane::kClient, RequestPool::kReads, &ClientRequests::HandleFindPosition,
             RequestClass::kPatient},
    CallKind{Lane::kClient, RequestPool::kReads, &ClientRequests::HandleListCommits,
             RequestClass::kPatient},
    CallKind{Lane::kClient, RequestPool::kReads, &ClientRequests::HandleDescribeBalance,
             RequestClass::kPatient},
    CallKind{Lane::kClient, RequestPool::kReads, &ClientRequests::HandleCheckStop,
             RequestClass::kPatient},
    CallKind{Lane::kClient, RequestPool::kWrites, &ClientRequests::HandleReportSizes,
             RequestClass::kPatient},
    CallKind{Lane::kControl, RequestPool::kReads, &ClientRequests::HandleDownloadBackup,
             RequestClass::kPatient},
};

// Returns the kind whose handler takes `Request`, directly or in a variant.
template <typename Request, size_t kIndex = 0>
constexpr auto KindOf() {
  static_assert(kIndex < std::tuple_size_v<decltype(kCallKinds)>,
                "nothing answers this request: name it in server/commands/commands.h");
  using Taken = typename std::tuple_element_t<kIndex, decltype(kCallKinds)>::Request;
  if constexpr (std::is_same_v<Request, Taken> ||
                std::is_constructible_v<Taken, std::in_place_type_t<Request>>) {
    return std::get<kIndex>(kCallKinds);
  } else {
    return KindOf<Request, kIndex + 1>();
  }
}

// Calls `visit` with `request`, or with the message in it if it is a variant.
template <typename Request, typename Visitor>
auto VisitMessage(const Request& request, const Visitor& visit) {
  if constexpr (std::is_base_of_v<google::protobuf::Message, Request>) {
    return visit(request);
  } else {
    return std::visit(visit, request);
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

// Returns true if `request` is a write that only asks to be validated.
template <typename Request>
bool IsDryRun(const Request& request) {
  if constexpr (requires { request.options().validate_only(); }) {
    return request.options().validate_only();
  }
  return false;
}

// A command that a broker sends about itself.
template <typename Request>
concept IsBrokerCommand =
    std::is_constructible_v<controller::Command, std::in_place_type_t<Request>> &&
    (std::is_same_v<Request, v1::RegisterBrokerRequest> ||
     requires(const Request& request) { request.broker_epoch(); });

// The result of admitting a request.
struct Admission {
  Lane lane = Lane::kClient;
  RequestPool pool = RequestPool::kWrites;
  bool changes_nothing = false;  // the request can still be refused after it was executed
  Budget::Lease lease{};         // to be held until the response has been sent
};

// Checks the size of a request, selects its lane and charges it to its owner. Any thread.
template <typename Kind>
absl::StatusOr<Admission> Admit(NodeRunner& runner, const Kind& kind,
                                const typename Kind::Request& request,
                                const RequestContext& context) {
  Admission admission{.lane = kind.lane, .pool = kind.pool};
  const auto inspect = [&admission]<typename Message>(const Message& message) {
    admission.changes_nothing = admission.pool == RequestPool::kReads || IsDryRun(message);
    if constexpr (IsBrokerCommand<Message>) {
      // A lease would end while its renewal waited for the disk.
      admission.lane =
          std::is_same_v<Message, v1::ClaimPartitionsRequest> ? Lane::kControl : Lane::kBroker;
      admission.pool = RequestPool::kBrokers;
    } else if (WaitsForBrokers(message)) {
      admission.pool = RequestPool::kWaits;
    }
    return controller::CheckSize(message);
  };
  KVORUM_ASSIGN_OR_RETURN(const size_t memory, VisitMessage(request, inspect));
  KVORUM_ASSIGN_OR_RETURN(admission.lease,
                          runner.requests(admission.pool).Acquire(context.owner(), {1, memory}));
  return admission;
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

// Queues the renewal of a lease, unless it can take the place of an earlier one. Any thread.
inline void EnqueueRenewal(NodeRunner& runner, Lane lane, QueuedRenewals::Call call) {
  QueuedRenewals& queue = runner.queued_renewals();
  const QueuedRenewals::Key key = QueuedRenewals::KeyOf(call);
  const uint64_t owner = NodeRunner::KeyOf(call.context.owner());
  const bool may_run_in_place = call.context.may_run_in_place;
  if (!queue.Add(key, std::move(call))) {
    return;
  }
  EventLoop::Turn turn = runner.ShareTurn(may_run_in_place);
  runner.Call(
      turn, lane, [&queue, key](const absl::Status& refusal) { queue.Take(key).done(refusal); },
      [&queue, key](Node& node, Now now, const auto& /*refuse*/) {
        QueuedRenewals::Call newest = queue.Take(key);
        node.requests().HandleCommand(now, std::move(newest.command), newest.context,
                                      std::move(newest.done));
      },
      owner);
}

// Like Enqueue, for requests that have arrived together and share `turn`. `owner` is their
// NodeRunner::KeyOf.
template <typename Kind, typename Done>
void EnqueueInTurn(NodeRunner& runner, EventLoop::Turn& turn, uint64_t owner, const Kind& kind,
                   Lane lane, const RequestMeter& meter, typename Kind::Request request,
                   RequestContext context, Done done) {
  // The time in the queue is measured for one request in 16.
  thread_local uint32_t calls = 0;
  const TimePoint queued = calls++ % 16 == 0 ? meter.begin : TimePoint();
  context.arrival = meter.begin;
  runner.Call(
      turn, lane, std::move(done),
      [handle = kind.handle, request = std::move(request), context = std::move(context), queued,
       &observer = meter.observer](Node& node, Now now, auto reply) mutable {
        if (queued != TimePoint()) {
          observer.OnDequeued(ReadSteadyTime() - queued);
        }
        if (context.is_cancelled()) {
          // A caller takes a bare status for a refusal, which does not come from the loop.
          reply(absl::StatusOr<typename Kind::Reply>(CallCancelled()));
          return;
        }
        (node.requests().*handle)(now, std::move(request), context, std::move(reply));
      },
      owner);
}

// Queues an admitted request for the node loop. `done` is called once with the reply, on that loop,
// or inside this call if the request is refused. Any thread.
template <typename Kind, typename Done>
void Enqueue(NodeRunner& runner, const Kind& kind, Lane lane, const RequestMeter& meter,
             typename Kind::Request request, RequestContext context, Done done) {
  if constexpr (std::is_same_v<typename Kind::Request, controller::Command>) {
    if (std::holds_alternative<v1::ClaimPartitionsRequest>(request)) {
      EnqueueRenewal(runner, lane, {std::move(request), std::move(context), std::move(done)});
      return;
    }
  }
  const uint64_t owner = NodeRunner::KeyOf(context.owner());
  EventLoop::Turn turn = runner.ShareTurn(context.may_run_in_place);
  EnqueueInTurn(runner, turn, owner, kind, lane, meter, std::move(request), std::move(context),
                std::move(done));
}

// Admits a request from any listener and queues it. It is charged to its owner until `done` is
// called. Any thread.
template <typename Kind, typename Done>
void Dispatch(NodeRunner& runner, const Kind& kind, const RequestMeter& meter,
              typename Kind::Request request, RequestContext context, Done done) {
  absl::StatusOr<Admission> admission = Admit(runner, kind, request, context);
  if (!admission.ok()) {
    done(admission.status());
    return;
  }
  Enqueue(runner, kind, admission->lane, meter, std::move(request), std::move(context),
          [lease = std::make_shared<Budget::Lease>(std::move(admission->lease)),
           done = std::move(done)](absl::StatusOr<typename Kind::Reply> reply) mutable {
            lease->Release();
            done(std::move(reply));
          });
}

}  // namespace kvorum
