#include "tests/sim/sim_network.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "server/base/check.h"
#include "tests/sim/checkers/checks.h"
#include "tests/sim/checkers/lock_checker.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {

namespace {

// More than this the connections' buffers do not hold.
constexpr size_t kMaxKeptMessages = 500;
constexpr Duration kMaxStaleDelay = std::chrono::seconds(5);

// Raft's requests, and its responses without their batches or chunks, are about this large.
constexpr size_t kRaftMessageBytes = 100;

size_t SizeOf(const raft::RaftResponse& response) {
  size_t bytes = kRaftMessageBytes;
  if (const auto* fetch = std::get_if<raft::FetchResponse>(&response)) {
    for (const RecordBatch& batch : fetch->batches) {
      bytes += batch.encoded_size();
    }
  } else if (const auto* chunk = std::get_if<raft::FetchSnapshotResponse>(&response)) {
    bytes += chunk->chunk.size();
  }
  return bytes;
}

template <typename Response>
size_t SizeOf(const absl::StatusOr<Response>& response) {
  return response.ok() ? response->ByteSizeLong() : 0;
}

}  // namespace

void SimNetwork::Carry(NodeId from, NodeId to, size_t bytes, Arrival arrival) {
  const NetworkFaults& faults = world_.network_faults;
  if (IsCut(from, to)) {
    if (kept_.size() < kMaxKeptMessages && random_.OneIn(faults.stale_permille, 1000)) {
      kept_.push_back(std::move(arrival));
    }
    return;
  }
  if (random_.OneIn(faults.drop_permille, 1000)) {
    world_.log.Hit(Mark::kMessageDropped);
    return;
  }
  const Duration transfer = faults.delay_per_kib * static_cast<int64_t>(bytes) / 1024;
  world_.queue.After(DrawDelay(from, to) + transfer, std::move(arrival));
}

void SimNetwork::CarryOrDuplicate(NodeId from, NodeId to, size_t bytes, const Arrival& arrival) {
  Carry(from, to, bytes, arrival);
  if (random_.OneIn(world_.network_faults.duplicate_permille, 1000)) {
    world_.log.Hit(Mark::kMessageDuplicated);
    Carry(from, to, bytes, arrival);
  }
}

void SimNetwork::HealLinks() {
  cut_.clear();
  clogged_until_.clear();
  for (Arrival& arrival : std::exchange(kept_, {})) {
    world_.log.Hit(Mark::kStaleMessage);
    world_.queue.After(DrawBetween(random_, {}, kMaxStaleDelay), std::move(arrival));
  }
}

Duration SimNetwork::DrawDelay(NodeId from, NodeId to) {
  const Duration delay =
      DrawBetween(random_, world_.network_faults.min_delay, world_.network_faults.max_delay);
  const auto clogged = clogged_until_.find({from, to});
  return clogged == clogged_until_.end()
             ? delay
             : delay + std::max(Duration::zero(), clogged->second - world_.queue.now());
}

// An address that was given to another machine meanwhile.
NodeId SimNetwork::MaybeMisroute(NodeId to) {
  if (!random_.OneIn(world_.network_faults.misroute_permille, 1000)) {
    return to;
  }
  std::vector<NodeId> others;
  for (const auto& [id, controller] : world_.controllers) {
    if (id != to) {
      others.push_back(id);
    }
  }
  if (others.empty()) {
    return to;
  }
  world_.log.Hit(Mark::kMessageMisrouted);
  return others[random_.Below(others.size())];
}

NodeId SimNetwork::Resolve(const raft::Voter& to) const {
  for (const auto& [id, clone] : world_.clones) {
    if (clone->address() == to.address) {
      return id;
    }
  }
  if (to.key.node_id >= NodeId{0}) {
    return to.key.node_id;
  }
  for (const auto& [id, controller] : world_.controllers) {
    if (controller->address() == to.address) {
      return id;
    }
  }
  return to.key.node_id;  // nobody is there
}

void SimNetwork::SendRequest(ProcessId from, raft::SendRequest request) {
  const auto call = std::make_shared<const Call>(Call{.from = from,
                                                      .to = Resolve(request.to),
                                                      .sent_to = request.to.key.node_id,
                                                      .address = request.to.address,
                                                      .id = request.id,
                                                      .request = std::move(request.request)});
  waiting_[{from, call->sent_to}] = call->id;
  // Timed by the sender's own clock; the difference does not matter here.
  world_.queue.After(request.timeout, [this, call] { FailOnTimeout(call); });
  CarryOrDuplicate(from.node, call->to, kRaftMessageBytes, [this, call] { Deliver(call); });
}

void SimNetwork::CarryOrHold(NodeId from, NodeId to, size_t bytes, const Arrival& arrival) {
  const uint32_t permille = world_.network_faults.hold_permille;
  if (permille == 0 || !random_.OneIn(permille, 1000)) {
    return CarryOrDuplicate(from, to, bytes, arrival);
  }
  world_.log.Hit(Mark::kTenantPeerCallHeld);
  world_.queue.After(std::chrono::milliseconds(LogUniform(random_, 20, 6000)),
                     [=, this] { CarryOrDuplicate(from, to, bytes, arrival); });
}

template <typename Response>
std::function<void(absl::StatusOr<Response>)> SimNetwork::FirstOrTimeout(
    ProcessId caller, std::function<void(absl::StatusOr<Response>)> done) {
  constexpr Duration kTimeout = std::chrono::seconds(1);
  const auto once = [this, caller, done = std::move(done),
                     is_done = std::make_shared<bool>(false)](absl::StatusOr<Response> response) {
    if (world_.FindProcess(caller) != nullptr && !std::exchange(*is_done, true)) {
      done(std::move(response));
    }
  };
  world_.queue.After(kTimeout, [once] { once(absl::DeadlineExceededError("no response")); });
  return once;
}

void SimNetwork::SendWrites(ProcessId from, NodeId to,
                            const std::shared_ptr<const v1::ForwardWritesRequest>& request,
                            const PeerTransport::WritesDone& done) {
  const auto once = FirstOrTimeout(from, done);
  CarryOrHold(from.node, to, request->ByteSizeLong(),
              [=, this] { DeliverWrites(from.node, to, request, once); });
}

void SimNetwork::DeliverWrites(NodeId from, NodeId to,
                               const std::shared_ptr<const v1::ForwardWritesRequest>& request,
                               const PeerTransport::WritesDone& done) {
  SimProcess* receiver = world_.RunningOn(to);
  const auto respond = [=, this](const absl::StatusOr<v1::ForwardWritesResponse>& response) {
    CarryOrHold(to, from, SizeOf(response), [done, response] { done(response); });
  };
  if (IsCut(from, to)) {
    Carry(from, to, request->ByteSizeLong(), [=, this] { DeliverWrites(from, to, request, done); });
  } else if (receiver != nullptr) {
    receiver->PostCommand([=, once = receiver->Once<v1::ForwardWritesResponse>(respond)](Now now) {
      receiver->node().HandleForwardWrites(now, *request, once);
    });
  }
}

void SimNetwork::SendReadBarrier(ProcessId from, NodeId to, v1::ReadBarrierRequest request,
                                 PeerTransport::BarrierDone done) {
  const auto once = FirstOrTimeout(from, std::move(done));
  const size_t bytes = request.ByteSizeLong();
  CarryOrHold(from.node, to, bytes, [this, from, to, once, request = std::move(request)] {
    DeliverBarrier(from.node, to, request, once);
  });
}

void SimNetwork::DeliverBarrier(NodeId from, NodeId to, const v1::ReadBarrierRequest& request,
                                const PeerTransport::BarrierDone& done) {
  SimProcess* receiver = world_.RunningOn(to);
  if (IsCut(from, to)) {
    Carry(from, to, request.ByteSizeLong(), [=, this] { DeliverBarrier(from, to, request, done); });
  } else if (receiver != nullptr) {
    const auto respond = [=, this](const absl::StatusOr<v1::ReadBarrierResponse>& response) {
      if (response.ok() && response->has_renewal() && response->renewal().code() == 0) {
        world_.locks->OnRenewedForFollower(*receiver, request.renewal().session_id());
      }
      CarryOrHold(to, from, SizeOf(response), [done, response] { done(response); });
    };
    receiver->Post([=](Now now) { receiver->node().HandleReadBarrier(now, request, respond); });
  }
}

void SimNetwork::Deliver(const CallPtr& call) {
  world_.log.MixNow();
  if (IsCut(call->from.node, call->to)) {
    Carry(call->from.node, call->to, kRaftMessageBytes, [this, call] { Deliver(call); });
    return;
  }
  const NodeId at = MaybeMisroute(call->to);
  SimProcess* process = world_.RunningOn(at);
  const auto machine = world_.controllers.find(call->to);
  const bool has_moved =
      machine != world_.controllers.end() && machine->second->address() != call->address;
  if (process == nullptr || has_moved) {
    if (!IsCut(call->to, call->from.node)) {
      world_.log.Hit(Mark::kConnectionRefused);
      world_.queue.After(DrawDelay(call->to, call->from.node), [this, call] { Refuse(call); });
    }
    return;
  }
  const bool is_for_anyone = raft::HeaderOf(call->request).receiver.node_id == raft::kAnyNode;
  if (at != call->to && !is_for_anyone) {
    Inject(at, call->request, Effect::kMustChangeNothing);
    return;
  }
  process->NoteRequest();
  process->NoteSender(world_.MachineOf(call->from.node));
  process->Post([this, process, call](Now now) {
    world_.checks->OnRequestHandled(*process, call->request);
    process->node().HandleRaftRequest(
        now, call->request,
        [this, process, call,
         answered = std::make_shared<bool>(false)](raft::RaftResponse response) {
          process->CheckMayAnswer(true);
          process->NoteAnswer(*answered);
          Respond(*process, call, std::move(response));
        });
  });
}

void SimNetwork::Respond(SimProcess& process, const CallPtr& call, raft::RaftResponse response) {
  world_.checks->OnResponseSent(process, call->request, response);
  MaybeDamage(response);
  const auto shared = std::make_shared<const raft::RaftResponse>(std::move(response));
  CarryOrDuplicate(process.id().node, call->from.node, SizeOf(*shared),
                   [this, call, shared] { DeliverResponse(call, *shared); });
}

void SimNetwork::MaybeDamage(raft::RaftResponse& response) {
  auto* fetch = std::get_if<raft::FetchResponse>(&response);
  auto* chunk = std::get_if<raft::FetchSnapshotResponse>(&response);
  const bool has_bytes =
      (fetch != nullptr && !fetch->batches.empty()) || (chunk != nullptr && !chunk->chunk.empty());
  if (!has_bytes || !random_.OneIn(world_.network_faults.damage_permille, 1000)) {
    return;
  }
  if (chunk != nullptr) {
    world_.log.Hit(Mark::kSnapshotDamagedOnTheWay);
    chunk->chunk[random_.Below(chunk->chunk.size())] ^= 1;
    return;
  }
  world_.log.Hit(Mark::kBatchDamaged);
  RecordBatch& victim = fetch->batches[random_.Below(fetch->batches.size())];
  if (random_.OneIn(1, 2)) {
    victim.append_time_ms ^= 1;
  } else {
    victim.chain_hash ^= 1ULL << random_.Below(64);
  }
}

// Late and double answers reach the node too: it must tell by the correlation id.
void SimNetwork::DeliverResponse(const CallPtr& call, const raft::RaftResponse& response) {
  world_.log.MixNow();
  SimProcess* process = world_.FindProcess(call->from);
  if (process == nullptr) {
    return;
  }
  TakeWaiting(*call);
  if (call->sent_to >= NodeId{0}) {
    process->NoteSender(world_.MachineOf(call->to));
  }
  process->Post([process, to = call->sent_to, id = call->id, response](Now now) {
    process->node().HandleRaftResponse(now, to, id, response);
  });
}

bool SimNetwork::TakeWaiting(const Call& call) {
  const auto it = waiting_.find({call.from, call.sent_to});
  if (it == waiting_.end() || it->second != call.id) {
    return false;
  }
  waiting_.erase(it);
  return true;
}

void SimNetwork::Refuse(const CallPtr& call) {
  SimProcess* process = world_.FindProcess(call->from);
  if (process == nullptr || !TakeWaiting(*call)) {
    return;
  }
  process->Post([process, call](Now now) {
    process->node().HandleSendFailure(now, call->sent_to, call->id, raft::SendFailure::kRefused);
  });
}

void SimNetwork::FailOnTimeout(const CallPtr& call) {
  SimProcess* process = world_.FindProcess(call->from);
  if (!TakeWaiting(*call) || process == nullptr) {
    return;
  }
  process->Post([process, call](Now now) {
    process->node().HandleSendFailure(now, call->sent_to, call->id, raft::SendFailure::kOther);
  });
}

void SimNetwork::Inject(NodeId to, raft::RaftRequest request, Effect effect) {
  SimProcess* process = world_.RunningOn(to);
  if (process == nullptr || process->has_failed() || process->is_paused()) {
    return;
  }
  const auto shared = std::make_shared<const raft::RaftRequest>(std::move(request));
  // What is due anyway must not be blamed on the message.
  process->RunAlone([process](Now now) { process->node().HandleTimer(now); });
  world_.checks->BeforeForeignMessage(*process);
  process->NoteRequest();
  process->RunAlone([this, process, shared](Now now) {
    process->node().HandleRaftRequest(
        now, *shared,
        [this, process, shared,
         answered = std::make_shared<bool>(false)](const raft::RaftResponse& response) {
          process->NoteAnswer(*answered);
          world_.checks->OnResponseSent(*process, *shared, response);
        });
  });
  if (effect == Effect::kMustChangeNothing) {
    world_.checks->AfterForeignMessage(*process, *shared);
  }
}

}  // namespace kvorum::sim
