#include "client/controller_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <type_traits>
#include <utility>

#include "client/cpp/src/get_batcher.h"
#include "client/random_id.h"
#include "client/record_text.h"
#include "client/write_pipeline.h"
#include "kvorum/v1/acl.grpc.pb.h"
#include "kvorum/v1/balance.grpc.pb.h"
#include "kvorum/v1/broker.grpc.pb.h"
#include "kvorum/v1/config.grpc.pb.h"
#include "kvorum/v1/credential.grpc.pb.h"
#include "kvorum/v1/entry.grpc.pb.h"
#include "kvorum/v1/feature.grpc.pb.h"
#include "kvorum/v1/kafka.grpc.pb.h"
#include "kvorum/v1/maintenance.grpc.pb.h"
#include "kvorum/v1/metadata.grpc.pb.h"
#include "kvorum/v1/policy.grpc.pb.h"
#include "kvorum/v1/producer_id.grpc.pb.h"
#include "kvorum/v1/quorum.grpc.pb.h"
#include "kvorum/v1/quota.grpc.pb.h"
#include "kvorum/v1/retry.pb.h"
#include "kvorum/v1/schema_lists.h"
#include "kvorum/v1/session.grpc.pb.h"
#include "kvorum/v1/tenant.grpc.pb.h"
#include "kvorum/v1/topic.grpc.pb.h"

namespace kvorum::client {
namespace {

// A longer name is invalid, and many of them would make a batch too large.
constexpr size_t kMaxBatchedNameBytes = 1024;

// A write that may wait for brokers.
template <typename Request>
concept WaitsForBrokers = requires(const Request& request) { request.options().wait_count(); };

template <typename Request>
concept HasRequestId =
    requires(Request& request) { request.mutable_options()->set_request_id(""); };

// A read that may be answered by any node.
template <typename Request>
concept IsRead = requires(Request& request) { request.mutable_options()->mutable_min_position(); };

// Lets the retry loop keep the age in `options` current. `options` must outlive the call.
void PlanRetryAge(v1::WriteOptions& options, CallPlan& plan) {
  constexpr int64_t kLongestAgeMs = int64_t{365} * 24 * 3600 * 1000;  // beyond any retention
  if (options.has_first_attempt_age_ms() && options.first_attempt_age_ms() >= 0) {
    plan.first_attempt =
        TimePoint::Steady::now() -
        std::chrono::milliseconds(std::min(options.first_attempt_age_ms(), kLongestAgeMs));
  }
  plan.set_first_attempt_age = [&options](std::chrono::milliseconds age) {
    options.set_first_attempt_age_ms(age.count());
  };
}

bool IsCutShort(const v1::Propagation& propagation) {
  return propagation.outcome() == v1::Propagation::OUTCOME_LEADER_CHANGED;
}

v1::AwaitAppliedRequest MakeAwaitApplied(const std::string& cluster_id,
                                         const v1::WriteOptions& options) {
  v1::AwaitAppliedRequest ask;
  ask.set_cluster_id(cluster_id);
  ask.set_wait(options.wait());
  ask.set_wait_count(options.wait_count());
  *ask.mutable_wait_broker_ids() = options.wait_broker_ids();
  if (options.has_wait_timeout()) {
    *ask.mutable_wait_timeout() = options.wait_timeout();
  }
  return ask;
}

// The waits of one leader after the other may take as long as was given to the first.
TimePoint WaitEnd(const v1::AwaitAppliedRequest& ask) {
  constexpr int64_t kLongestSeconds = 3600;  // every controller refuses more, and less than none
  const int64_t seconds = ask.wait_timeout().seconds();
  if (!ask.has_wait_timeout() || seconds < 0 || seconds > kLongestSeconds) {
    return TimePoint::max();
  }
  return TimePoint::Steady::now() + std::chrono::seconds(seconds) +
         std::chrono::duration_cast<TimePoint::duration>(
             std::chrono::nanoseconds(ask.wait_timeout().nanos()));
}

// As `quorum` knows it; empty: not at all.
std::string AdvertisedLeader(const v1::DescribeQuorumResponse& quorum) {
  for (const v1::ReplicaStatus& voter : quorum.voters()) {
    if (voter.node_id() == quorum.header().leader_id()) {
      return voter.client_endpoint();
    }
  }
  return "";
}

void SetDuration(std::chrono::nanoseconds duration, google::protobuf::Duration& proto) {
  constexpr int64_t kNanosPerSecond = 1'000'000'000;
  proto.set_seconds(duration.count() / kNanosPerSecond);
  proto.set_nanos(static_cast<int32_t>(duration.count() % kNanosPerSecond));
}

// Where a request, and its response, stand in the messages of the pipeline.
auto PlacesOf(const v1::CommitRequest&) {
  return std::pair(&v1::PipelinedWrite::mutable_commit, &v1::PipelinedResult::mutable_commit);
}
auto PlacesOf(const v1::PutEntryRequest&) {
  return std::pair(&v1::PipelinedWrite::mutable_put_entry, &v1::PipelinedResult::mutable_put_entry);
}
auto PlacesOf(const v1::DeleteEntryRequest&) {
  return std::pair(&v1::PipelinedWrite::mutable_delete_entry,
                   &v1::PipelinedResult::mutable_delete_entry);
}

// An attempt that takes the pipeline while others are under way, and else is `own_call`.
template <typename Request, typename Response>
Attempt Pipelined(WritePipeline& pipeline, const Request& request, Response& response,
                  Attempt own_call) {
  return [&, own_call = std::move(own_call)](const std::shared_ptr<grpc::Channel>& channel,
                                             grpc::ClientContext& context) {
    const CallBatcher::Caller caller(pipeline);
    if (!caller.has_company()) {
      return own_call(channel, context);
    }
    const auto [in_write, in_result] = PlacesOf(request);
    v1::PipelinedWrite write;
    v1::PipelinedResult result;
    *(write.*in_write)() = request;
    const TimePoint deadline = FromGrpcTime(context.raw_deadline());
    const auto status = pipeline.Write(channel, std::move(write), deadline, result);
    if (!status.has_value()) {
      return own_call(channel, context);
    }
    const CallError error = status->ok() ? CallError() : ParseStatus(*status);
    if (error.reason != v1::NOT_CONTROLLER) {
      response = std::move(*(result.*in_result)());
      return *status;
    }
    // A follower forwards only separate calls.
    const grpc::Status forwarded = own_call(channel, context);
    if (forwarded.ok() && error.leader_id >= 0) {
      pipeline.Pause();
    }
    return forwarded;
  };
}

// An attempt that joins a batch while other gets are under way, and else is `own_call`. If the
// batch reports an error for the key, the attempt succeeds and sets `key_status`.
Attempt Batched(GetBatcher& batcher, const v1::GetEntryRequest& request,
                v1::GetEntryResponse& response, v1::ItemStatus& key_status, Attempt own_call) {
  return [&, own_call = std::move(own_call)](const std::shared_ptr<grpc::Channel>& channel,
                                             grpc::ClientContext& context) {
    const CallBatcher::Caller caller(batcher);
    std::optional<GetBatcher::Answer> answer =
        caller.has_company() ? batcher.Get(channel, request, FromGrpcTime(context.raw_deadline()))
                             : std::nullopt;
    if (!answer.has_value()) {
      return own_call(channel, context);
    }
    response = std::move(answer->response);
    key_status = std::move(answer->status);
    return grpc::Status();
  };
}

// Returns the retry rule that the schema declares for the method that takes `request`.
CallKind FindCallKind(const google::protobuf::Descriptor& request) {
  for (int i = 0; i < request.file()->service_count(); ++i) {
    const google::protobuf::ServiceDescriptor& service = *request.file()->service(i);
    for (int j = 0; j < service.method_count(); ++j) {
      if (service.method(j)->input_type() != &request) {
        continue;
      }
      switch (service.method(j)->options().GetExtension(v1::retry_rule)) {
        case v1::RETRY_RULE_READ:
          return CallKind::kRead;
        case v1::RETRY_RULE_IDEMPOTENT:
          return CallKind::kIdempotent;
        case v1::RETRY_RULE_REQUEST_ID:
          return CallKind::kOnce;
        default:
          return CallKind::kWrite;
      }
    }
  }
  return CallKind::kWrite;
}

template <typename Request>
CallKind CallKindOf() {
  static const CallKind kind = FindCallKind(*Request::descriptor());
  return kind;
}

}  // namespace

ControllerClient::ControllerClient(std::shared_ptr<Endpoints> endpoints,
                                   ControllerClientOptions options)
    : endpoints_(std::move(endpoints)),
      options_(std::move(options)),
      pipeline_(std::make_shared<WritePipeline>()),
      gets_(std::make_shared<GetBatcher>(endpoints_->call_timer())) {}

template <typename Stub, typename Request, typename Response>
Result<Response> ControllerClient::Call(grpc::Status (Stub::*method)(grpc::ClientContext*,
                                                                     const Request&, Response*),
                                        Request request, const CallOptions& call) {
  if (request.cluster_id().empty()) {
    request.set_cluster_id(options_.cluster_id);
  }
  if (std::optional<CallError> fault = FindTextFault(request)) {
    return *std::move(fault);
  }
  CallPlan plan;
  plan.kind = CallKindOf<Request>();
  plan.request_type = Request::descriptor();
  plan.deadline = TimePoint::Steady::now() + call.timeout.value_or(options_.timeout);
  plan.pinned_endpoint = call.endpoint;
  plan.prefers_leader = call.prefers_leader;
  if constexpr (HasRequestId<Request>) {
    if (request.options().validate_only()) {
      plan.kind = CallKind::kRead;
    } else if (plan.kind == CallKind::kOnce) {
      if (request.options().request_id().empty()) {
        request.mutable_options()->set_request_id(IdText(RandomUuidBytes()));
      }
      PlanRetryAge(*request.mutable_options(), plan);
    }
    if (request.options().wait() > v1::WAIT_COMMITTED) {
      plan.attempt_timeout = call.timeout.value_or(options_.timeout);  // brokers take their time
    }
  }
  if constexpr (std::is_same_v<Request, v1::TriggerSnapshotRequest>) {
    plan.attempt_timeout = call.timeout.value_or(options_.timeout);  // a large one takes its time
  }
  plan.attempt_timeout = call.attempt_timeout.value_or(plan.attempt_timeout);
  plan.attempt_timeout_grows = !call.attempt_timeout.has_value();
  if constexpr (IsRead<Request>) {
    if (options_.reads_own_writes && !request.options().has_min_position() &&
        request.options().consistency() == v1::CONSISTENCY_LOCAL) {
      if (std::optional<v1::Position> position = last_position()) {
        *request.mutable_options()->mutable_min_position() = *std::move(position);
      }
    }
  }
  if constexpr (WaitsForBrokers<Request>) {
    v1::AwaitAppliedRequest ask = MakeAwaitApplied(request.cluster_id(), request.options());
    const TimePoint wait_end = WaitEnd(ask);
    Result<Response> answer = CallOnce(method, plan, request);
    if (!answer.ok() || !IsCutShort(answer->header().propagation())) {
      return answer;
    }
    Response response = std::move(answer).value();
    FollowPropagation(std::move(ask), wait_end, plan.deadline,
                      *response.mutable_header()->mutable_propagation());
    return response;
  } else {
    return CallOnce(method, plan, request);
  }
}

template <typename Stub, typename Request, typename Response>
Result<Response> ControllerClient::CallOnce(grpc::Status (Stub::*method)(grpc::ClientContext*,
                                                                         const Request&, Response*),
                                            const CallPlan& plan, const Request& request) {
  const size_t size = request.ByteSizeLong();
  if (size > kMaxRequestBytes) {
    return LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                      fmt::format("the request has {} bytes, and a controller takes {} at most",
                                  size, kMaxRequestBytes));
  }
  Response response;
  Attempt attempt = [&](const std::shared_ptr<grpc::Channel>& channel,
                        grpc::ClientContext& context) {
    Stub stub(channel);
    response.Clear();
    return (stub.*method)(&context, request, &response);
  };
  [[maybe_unused]] const bool may_batch = options_.batches_calls && plan.pinned_endpoint.empty() &&
                                          !plan.prefers_leader &&
                                          size <= WritePipeline::kMaxWriteBytes;
  if constexpr (requires { PlacesOf(request); }) {
    if (may_batch && options_.pipelines_writes && plan.kind == CallKind::kOnce &&
        request.options().wait() <= v1::WAIT_COMMITTED) {
      attempt = Pipelined(*pipeline_, request, response, std::move(attempt));
    }
  }
  v1::ItemStatus key_status;
  if constexpr (std::is_same_v<Request, v1::GetEntryRequest>) {
    if (may_batch && request.key().size() + request.namespace_().size() <= kMaxBatchedNameBytes) {
      attempt = Batched(*gets_, request, response, key_status, std::move(attempt));
    }
  }
  const Result<std::string> answered_by = RunCall(*endpoints_, plan, attempt);
  if (!answered_by.ok()) {
    return answered_by.error();
  }
  const v1::ResponseHeader& header = response.header();
  endpoints_->OnAnswer(*answered_by, header.node_id());
  if (header.leader_id() >= 0 && header.leader_id() == header.node_id()) {
    endpoints_->ConfirmLeader(*answered_by);
  }
  last_position_.Note(header.applied());
  endpoints_->seen().Note(header.applied());
  if (key_status.code() != 0) {
    CallError error = ItemError(key_status);
    error.node_id = header.node_id();
    return error;
  }
  return response;
}

std::optional<v1::Position> ControllerClient::last_position() const { return last_position_.Get(); }

void ControllerClient::FollowPropagation(v1::AwaitAppliedRequest ask, TimePoint wait_end,
                                         TimePoint deadline, v1::Propagation& propagation) {
  *ask.mutable_position() = propagation.position();
  CallPlan plan;
  plan.kind = CallKindOf<v1::AwaitAppliedRequest>();
  plan.request_type = v1::AwaitAppliedRequest::descriptor();
  plan.deadline = deadline;
  while (IsCutShort(propagation)) {
    const TimePoint now = TimePoint::Steady::now();
    if (now >= deadline) {
      return;
    }
    if (wait_end != TimePoint::max()) {
      SetDuration(std::max(wait_end - now, TimePoint::duration::zero()),
                  *ask.mutable_wait_timeout());
    }
    // Nobody knows how long the brokers will take, so one attempt may take it all.
    plan.attempt_timeout = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - now);
    const Result<v1::AwaitAppliedResponse> answer =
        CallOnce(&v1::MetadataService::Stub::AwaitApplied, plan, ask);
    if (!answer.ok()) {
      return;  // what is known: committed, and the wait was cut short
    }
    propagation = answer->header().propagation();
  }
}

#define KVORUM_DEFINE_CALL(service, method, name)                                \
  Result<v1::name##Response> ControllerClient::name(v1::name##Request request,   \
                                                    const CallOptions& call) {   \
    return Call(&v1::service::Stub::method, std::move(request), call);           \
  }
KVORUM_PLAIN_CALLS(KVORUM_DEFINE_CALL)
#undef KVORUM_DEFINE_CALL

Result<v1::AwaitAppliedResponse> ControllerClient::AwaitApplied(v1::AwaitAppliedRequest request,
                                                                const CallOptions& call) {
  if (request.cluster_id().empty()) {
    request.set_cluster_id(options_.cluster_id);
  }
  if (std::optional<CallError> fault = FindTextFault(request)) {
    return *std::move(fault);
  }
  const std::chrono::milliseconds timeout = call.timeout.value_or(options_.timeout);
  CallPlan plan;
  plan.kind = CallKindOf<v1::AwaitAppliedRequest>();
  plan.request_type = v1::AwaitAppliedRequest::descriptor();
  plan.deadline = TimePoint::Steady::now() + timeout;
  plan.attempt_timeout = timeout;
  plan.pinned_endpoint = call.endpoint;
  const TimePoint wait_end = WaitEnd(request);
  Result<v1::AwaitAppliedResponse> answer =
      CallOnce(&v1::MetadataService::Stub::AwaitApplied, plan, request);
  if (!answer.ok() || !call.endpoint.empty()) {
    return answer;
  }
  v1::AwaitAppliedResponse response = std::move(answer).value();
  FollowPropagation(std::move(request), wait_end, plan.deadline,
                    *response.mutable_header()->mutable_propagation());
  return response;
}

Result<v1::ListEntriesResponse> ControllerClient::ListEntries(v1::ListEntriesRequest request,
                                                              const CallOptions& call) {
  return Call(&v1::EntryService::Stub::List, std::move(request), call);
}

Result<v1::DescribeQuorumResponse> ControllerClient::DescribeQuorumOfLeader(
    const CallOptions& call) {
  constexpr std::chrono::milliseconds kNodeTimeout{2000};  // who hangs must not take it all
  const std::chrono::milliseconds timeout = call.timeout.value_or(options_.timeout);
  const TimePoint deadline = TimePoint::Steady::now() + timeout;
  Result<v1::DescribeQuorumResponse> answer = DescribeQuorum({}, call);
  std::set<std::string> asked;
  while (answer.ok() && answer->header().leader_id() != answer->header().node_id() &&
         TimePoint::Steady::now() < deadline) {
    // Whoever answers says who it is, by which the next one to ask is another.
    std::string endpoint =
        endpoints_->Locate(answer->header().leader_id(), AdvertisedLeader(*answer));
    if (endpoint.empty() || asked.contains(endpoint)) {
      // A node that is cut off, or has only just joined, knows no leader while the others do.
      const std::vector<std::string>& others = endpoints_->configured();
      const auto other = std::find_if(others.begin(), others.end(),
                                      [&](const std::string& e) { return !asked.contains(e); });
      if (other == others.end()) {
        break;
      }
      endpoint = *other;
    }
    asked.insert(endpoint);
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - TimePoint::Steady::now());
    Result<v1::DescribeQuorumResponse> next =
        DescribeQuorum({}, {std::min(left, kNodeTimeout), endpoint});
    if (next.ok() && next->voters_size() > 0) {
      answer = std::move(next);
    }
  }
  return answer;
}

}  // namespace kvorum::client
