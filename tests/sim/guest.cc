#include "tests/sim/guest.h"

#include <fmt/format.h>

#include <iterator>
#include <utility>
#include <variant>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "tests/sim/sim_process.h"
#include "tests/support/access.h"
#include "tests/support/requests.h"

namespace kvorum::sim {
namespace {

using std::chrono::milliseconds;

// An actor id that differs from those of brokers, clients and subscribers.
constexpr int kGuestActor = 5000;
constexpr char kName[] = "guest";
constexpr char kPrefix[] = "model/guest/";
constexpr Duration kRightsInterval = milliseconds(2500);
constexpr Duration kSubscribeInterval = milliseconds(700);

RequestContext ContextOf(TimePoint deadline) { return {deadline, UserCaller(kName)}; }

void CheckRefusal(const absl::Status& status) {
  const ErrorReason reason = GetErrorReason(status);
  KVORUM_CHECK(
      !absl::IsPermissionDenied(status) || reason == ErrorReason::ENTRY_AUTHORIZATION_FAILED,
      "invariant 45 RightsHold: the guest is refused entries so: {}", Text(status));
}

}  // namespace

Guest::Guest(World& world, ModelChecker& model, Random random)
    : world_(world),
      model_(model),
      checker_(world, UserCaller(kName), kPrefix),
      random_(random),
      finder_(world, random_.Fork()) {}

Guest::~Guest() {
  if (stream_ != nullptr) {
    stream_->Disconnect();
  }
}

void Guest::Start() {
  const Duration think_time = world_.options.workload.mean_think_time;
  Repeat(kRightsInterval, &Guest::ChangeRights);
  Repeat(think_time, &Guest::Write);
  Repeat(think_time, &Guest::Read);
  Repeat(kSubscribeInterval, &Guest::Subscribe);
}

void Guest::Stop() {
  is_stopped_ = true;
  EndStream();
  checker_.Sweep();
}

void Guest::Repeat(Duration interval, void (Guest::*task)()) {
  world_.queue.After(DrawBetween(random_, {}, interval * 2), [this, interval, task] {
    if (!is_stopped_) {
      (this->*task)();
      Repeat(interval, task);
    }
  });
}

NodeId Guest::RandomController() {
  auto it = world_.controllers.begin();
  std::advance(it, static_cast<int64_t>(random_.Below(world_.controllers.size())));
  return it->first;
}

// --- the administrator ---

void Guest::ChangeRights() {
  checker_.Sweep();
  controller::Command command =
      CreateAcls({AllowUser(kName, v1::ACL_OPERATION_ALL, v1::ACL_RESOURCE_TYPE_ENTRY, "*")});
  if (checker_.may_read()) {
    v1::DeleteAclsRequest request;
    *request.add_filters() = AnyAclFilter();
    request.mutable_filters(0)->set_resource_name("*");
    command = request;
  }
  const Uuid id = Uuid::FromRandom(random_);
  std::visit(
      [&id](auto& request) {
        if constexpr (requires { request.mutable_options(); }) {
          request.mutable_options()->set_request_id(id.ToString());
        }
      },
      command);
  model_.OnSent(id, command);
  ClientCall<controller::CommandReply> call =
      MakeCommandCall(world_, kGuestActor, finder_.target(), command);
  call.on_leave = [this, id](SimProcess& process,
                             const absl::StatusOr<controller::CommandReply>& reply) {
    if (reply.ok()) {
      model_.OnAcknowledged(process, id, *reply);
    }
  };
  call.on_result = [this](const CallResult<controller::CommandReply>& result) {
    LookForLeader(result);
  };
  StartCall(world_, random_, std::move(call));
}

void Guest::LookForLeader(const CallResult<controller::CommandReply>& result) {
  if (result.kind != CallResult<controller::CommandReply>::Kind::kAnswered) {
    finder_.TryAnother();
  } else if (!result.answer.ok()) {
    finder_.OnError(result.answer.status());
  }
}

// --- the guest ---

void Guest::Write() {
  const std::string key = fmt::format("{}{}", kPrefix, random_.Below(3));
  const Uuid id = Uuid::FromRandom(random_);  // the network may duplicate the request
  controller::Command command;
  if (random_.OneIn(1, 5)) {
    v1::DeleteEntryRequest request;
    request.set_key(key);
    request.mutable_options()->set_request_id(id.ToString());
    command = request;
  } else {
    v1::PutEntryRequest request;
    request.set_key(key);
    request.set_value(id.ToString());
    request.mutable_options()->set_request_id(id.ToString());
    command = request;
  }
  model_.OnSent(id, command);
  ClientCall<controller::CommandReply> call =
      MakeCommandCall(world_, kGuestActor, finder_.target(), command);
  call.invoke = [command](SimProcess& process, Now now, TimePoint deadline, auto done) {
    process.node().requests().HandleCommand(now, command, ContextOf(deadline), std::move(done));
  };
  call.on_leave = [this, id](SimProcess& process,
                             const absl::StatusOr<controller::CommandReply>& reply) {
    checker_.Sweep();
    CheckRefusal(reply.status());
    if (reply.ok()) {
      model_.OnAcknowledged(process, id, *reply);
      world_.log.Hit(Mark::kGuestWrote);
    } else if (absl::IsPermissionDenied(reply.status())) {
      world_.log.Hit(Mark::kGuestWriteRefused);
    }
  };
  call.on_result = [this](const CallResult<controller::CommandReply>& result) {
    LookForLeader(result);
  };
  StartCall(world_, random_, std::move(call));
}

void Guest::Read() {
  v1::GetEntryRequest request;
  request.set_key(fmt::format("{}{}", kPrefix, random_.Below(3)));
  if (random_.OneIn(1, 2)) {
    request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
  }
  ClientCall<controller::QueryReply> call;
  call.actor = kGuestActor;
  call.to = RandomController();
  call.timeout = world_.options.workload.call_timeout;
  call.invoke = [request](SimProcess& process, Now now, TimePoint deadline, auto done) {
    process.node().requests().HandleQuery(now, request, ContextOf(deadline), std::move(done));
  };
  call.on_leave = [this](SimProcess&, const absl::StatusOr<controller::QueryReply>& reply) {
    CheckRefusal(reply.status());
    if (reply.ok()) {
      checker_.OnRead(std::get<v1::GetEntryResponse>(*reply));
      world_.log.Hit(Mark::kGuestRead);
    } else if (absl::IsPermissionDenied(reply.status())) {
      world_.log.Hit(Mark::kGuestReadRefused);
    }
  };
  call.on_result = [](const CallResult<controller::QueryReply>&) {};
  StartCall(world_, random_, std::move(call));
}

void Guest::Subscribe() {
  if (stream_ != nullptr) {
    if (random_.OneIn(1, 10)) {
      EndStream();
    }
    return;
  }
  SimProcess* process = world_.RunningOn(RandomController());
  if (process == nullptr) {
    return;
  }
  v1::SubscribeRequest request;
  request.set_cluster_id(world_.options.cluster_id);
  request.set_subscriber_id(kName);
  if (random_.OneIn(1, 2)) {
    request.mutable_filter()->add_kinds("entry");  // otherwise, all that it may read
  }
  if (applied_.has_value() && random_.OneIn(2, 3)) {
    *request.mutable_resume_from() = *applied_;
    request.set_resume_filter_id(filter_id_);
  }
  stream_ = std::make_shared<SimStream>(world_, process->id(), kGuestActor, random_.Fork());
  stream_->Connect(this);
  is_greeted_ = false;
  process->publisher().Subscribe(stream_, std::move(request), UserCaller(kName));
}

void Guest::OnStreamMessage(const std::string& bytes) {
  v1::SubscribeResponse response;
  KVORUM_CHECK(response.ParseFromString(bytes), "a delivery is no SubscribeResponse");
  for (const v1::MetadataUpdate& update : response.updates()) {
    checker_.OnUpdate(update);
    if (update.has_hello()) {
      is_greeted_ = true;
      filter_id_ = update.hello().filter_id();
    } else if (update.has_snapshot_end()) {
      applied_ = update.snapshot_end().position();
    } else if (update.has_commit() && update.commit().part() + 1 >= update.commit().part_count()) {
      applied_ = update.commit().to();
    }
  }
}

void Guest::OnStreamEnd(const absl::Status& status) {
  if (absl::IsPermissionDenied(status)) {
    world_.log.Hit(is_greeted_ ? Mark::kGuestStreamRevoked : Mark::kGuestStreamRefused);
  }
  EndStream();
}

void Guest::EndStream() {
  if (const std::shared_ptr<SimStream> stream = std::exchange(stream_, nullptr)) {
    stream->HangUp();
  }
}

}  // namespace kvorum::sim
