#include "tests/sim/lock_client.h"

#include <fmt/format.h>

#include <iterator>
#include <memory>
#include <utility>
#include <variant>

#include "server/base/errors.h"

namespace kvorum::sim {
namespace {

constexpr int kFirstLockActor = 6000;
constexpr Duration kLongestLockStep = std::chrono::milliseconds(200);
constexpr Duration kLongestHolderFault = std::chrono::seconds(5);

}  // namespace

LockClient::LockClient(World& world, LockChecker& checker, int index, Random random)
    : world_(world),
      checker_(checker),
      actor_(kFirstLockActor + index),
      random_(random),
      finder_(world, random_.Fork()) {}

template <typename T>
void LockClient::Send(ClientCall<T> call, std::function<void(const absl::StatusOr<T>&)> then,
                      std::optional<NodeId> via) {
  call.actor = actor_;
  call.to = via.value_or(finder_.target());
  call.timeout = world_.options.workload.call_timeout;
  if (!call.on_leave) {
    call.on_leave = [](SimProcess&, const absl::StatusOr<T>&) {};
  }
  call.on_result = [this, to = call.to, of = attempt_count_,
                    then = std::move(then)](const CallResult<T>& result) {
    if (!result.answer.ok() && to == finder_.target()) {
      if (result.kind == CallResult<T>::Kind::kAnswered) {
        finder_.OnError(result.answer.status());
      } else {
        finder_.TryAnother();
      }
    }
    if (of == attempt_count_) {
      then(result.answer);
    }
  };
  StartCall(world_, random_, std::move(call));
}

void LockClient::Act() {
  if (is_stopped_) {
    return;
  }
  world_.queue.After(DrawBetween(random_, {}, kLongestLockStep), [this] { Act(); });
  checker_.Sweep();
  if (world_.queue.now() < frozen_until_) {
    return;
  }
  if (!attempt_.session_id.empty() && world_.queue.now() >= attempt_.next_renewal) {
    Renew();
  }
  if (random_.OneIn(1, attempt_.number == 0 ? 100 : 15)) {
    Suffer();
  } else if (attempt_.number != 0) {
    random_.OneIn(1, 8) ? Close() : Write();
  } else if (!std::exchange(attempt_.is_calling, true)) {
    attempt_.session_id.empty() ? Open() : Acquire();
  }
}

void LockClient::Suffer() {
  const Duration length = DrawBetween(random_, {}, kLongestHolderFault);
  switch (random_.Below(4)) {
    case 0:
      world_.log.Line("lock client {} is killed", actor_);
      return BeginAnew();
    case 1:
      world_.log.Line("lock client {} is stopped", actor_);
      frozen_until_ = world_.queue.now() + length;
      return;
    case 2:
      world_.log.Line("lock client {} is cut off from the leader", actor_);
      if (const SimProcess* leader = world_.NewestLeader()) {
        CutOffFrom(leader->id().node, length);
      }
      return;
    default:
      world_.log.Line("lock client {} is cut off", actor_);
      for (const auto& machine : world_.controllers) {
        CutOffFrom(machine.first, length);
      }
  }
}

void LockClient::CutOffFrom(NodeId controller, Duration length) {
  const std::pair path(actor_, controller);
  world_.cut_paths.insert(path);
  world_.queue.After(length, [this, path] { world_.cut_paths.erase(path); });
}

void LockClient::BeginAnew() {
  attempt_ = {};
  ++attempt_count_;
}

void LockClient::Open() {
  v1::OpenSessionRequest request;
  request.mutable_ttl()->set_seconds(random_.Between(1, 3));
  attempt_.ttl = std::chrono::seconds(request.ttl().seconds());
  attempt_.key = random_.OneIn(1, 5) ? "lock-rare" : "lock";
  auto call = MakeCommandCall(world_, actor_, finder_.target(), request);
  call.on_leave = [this, sent = checker_.Now()](SimProcess& process, const auto& reply) {
    if (reply.ok()) {
      checker_.OnOpened(process, std::get<v1::OpenSessionResponse>(*reply).session_id(), sent);
    }
  };
  Send<controller::CommandReply>(std::move(call), [this](const auto& reply) {
    attempt_.is_calling = false;
    if (reply.ok()) {
      attempt_.session_id = std::get<v1::OpenSessionResponse>(*reply).session_id();
    }
  });
}

void LockClient::Renew() {
  attempt_.next_renewal = world_.queue.now() + attempt_.ttl / 3;
  v1::RenewSessionRequest request;
  request.set_session_id(attempt_.session_id);
  ClientCall<v1::RenewSessionResponse> call;
  const auto reached_leader = std::make_shared<bool>(false);
  call.invoke = [request, reached_leader](SimProcess& process, Now now, TimePoint deadline,
                                          auto done) {
    *reached_leader = process.node().core().is_leader();
    process.node().requests().HandleRenewSession(now, request, process.ContextOf(deadline),
                                                 std::move(done));
  };
  call.on_leave = [this, request, reached_leader, sent = checker_.Now()](SimProcess& process,
                                                                         const auto& reply) {
    if (reply.ok() && *reached_leader) {
      checker_.OnRenewed(process, request.session_id(), sent);
    } else if (reply.ok()) {
      checker_.OnRenewedThrough(process, request.session_id(), sent);
      const std::optional<NodeId> leader = process.node().core().leader_id();
      if (leader.has_value() && world_.IsCut(actor_, *leader) &&
          !world_.IsCut(actor_, process.id().node)) {
        world_.log.Hit(Mark::kRenewedWhileCutOff);
      }
    }
  };
  const auto any = std::next(world_.controllers.begin(),
                             static_cast<int64_t>(random_.Below(world_.controllers.size())));
  Send<v1::RenewSessionResponse>(
      std::move(call),
      [this](const auto& reply) {
        if (!reply.ok()) {
          attempt_.next_renewal = {};
        }
      },
      random_.OneIn(1, 2) ? any->first : finder_.target());
}

void LockClient::Acquire() {
  v1::AcquireLockRequest request;
  request.set_session_id(attempt_.session_id);
  request.set_namespace_(kLockNamespace);
  request.set_key(attempt_.key);
  request.set_value(attempt_.session_id);
  request.mutable_wait_timeout()->set_seconds(random_.Between(0, 2));
  ClientCall<v1::AcquireLockResponse> call;
  call.is_command = true;
  call.invoke = [request](SimProcess& process, Now now, TimePoint deadline, auto done) {
    process.node().requests().HandleAcquireLock(now, request, process.ContextOf(deadline),
                                                std::move(done));
  };
  call.on_leave = [this, request, replies = ReplyChecker(world_)](SimProcess& process,
                                                                  const auto& reply) {
    replies.Check(process, request, reply);
    if (reply.ok() && reply->lock_number() != 0) {
      checker_.OnGranted(process, request.session_id(), reply->lock_number());
    }
  };
  Send<v1::AcquireLockResponse>(std::move(call), [this](const auto& reply) {
    attempt_.is_calling = false;
    if (reply.ok()) {
      attempt_.number = reply->lock_number();
    } else if (GetErrorReason(reply.status()) == ErrorReason::SESSION_EXPIRED) {
      BeginAnew();
    }
  });
}

void LockClient::Write() {
  v1::CommitRequest request;
  v1::Precondition::LockHeld& lock = *request.add_preconditions()->mutable_lock();
  lock.set_namespace_(kLockNamespace);
  lock.set_key(attempt_.key);
  lock.set_lock_number(attempt_.number);
  v1::PutEntryRequest& put = *request.add_operations()->mutable_put_entry();
  put.set_namespace_(kLockNamespace);
  put.set_key(kGuardedPrefix + attempt_.key);
  put.set_value(fmt::format("{} write {}", attempt_.number, ++write_count_));
  auto call = MakeCommandCall(world_, actor_, finder_.target(), request);
  Send<controller::CommandReply>(std::move(call), [this](const auto& reply) {
    if (GetErrorReason(reply.status()) == ErrorReason::LOCK_NOT_HELD) {
      world_.log.Hit(Mark::kStaleHolderRefused);
      BeginAnew();
    }
  });
}

void LockClient::Close() {
  v1::CloseSessionRequest request;
  request.set_session_id(attempt_.session_id);
  checker_.OnCloseSent(attempt_.session_id);
  auto call = MakeCommandCall(world_, actor_, finder_.target(), request);
  Send<controller::CommandReply>(std::move(call), [](const auto&) {});
  BeginAnew();
}

}  // namespace kvorum::sim
