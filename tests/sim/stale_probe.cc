#include "tests/sim/stale_probe.h"

#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "tests/sim/checkers/reply_checker.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/tenant_workload.h"

namespace kvorum::sim {
namespace {

constexpr Duration kProbeInterval = std::chrono::milliseconds(250);

template <typename Reply, typename Request, typename Handler>
void AskDeposedLeader(World& world, SimProcess& process, Now now, const Request& request,
                      Handler handle) {
  world.log.Hit(Mark::kDeposedLeaderAsked);
  (process.node().requests().*handle)(
      now, request, process.ContextOf(),
      process.Once<Reply>([&process, request, checker = ReplyChecker(world)](const auto& reply) {
        checker.Check(process, request, reply);
      }));
}

// Returns a request for an entry that has changed since `stale`. It appends nothing there.
std::optional<controller::Command> FindStaleWrite(const MetadataImage& stale,
                                                  const MetadataImage& truth) {
  for (const auto& [name, entry] : truth.entries().entries) {
    const StoredEntry* old = stale.entries().Find(name.key, name.name_space);
    const auto give_name = [&name = name](auto& target) {
      target.set_namespace_(std::string(name.name_space));
      target.set_key(std::string(name.key));
    };
    if (old == nullptr) {
      v1::DeleteEntriesRequest request;
      give_name(*request.add_names());
      return request;
    }
    if (old->version() != entry->version()) {
      v1::DeleteEntryRequest request;
      give_name(request);
      request.set_expected_version(std::numeric_limits<int64_t>::max());
      return request;
    }
  }
  return std::nullopt;
}

bool IsDeposed(const World& world, const SimProcess& process) {
  return !process.has_failed() && process.node().serving_state().CheckLeads("").ok() &&
         process.node().core().epoch() < world.ghost.end().epoch;
}

// The probe's turn makes a paused leader resign. With tenants it therefore waits for the end of the
// pause, when the successor has changed something. The other modes keep their recorded seeds.
bool IsProbeDue(const World& world, const SimProcess& process) {
  return world.tenants == nullptr || process.paused_until() <= world.queue.now() + kProbeInterval;
}

void Probe(World& world, SimProcess& process, Now now) {
  const auto stale = process.node().active_controller().latest();
  const auto truth = world.ghost.image();
  if (const auto command = FindStaleWrite(*stale, *truth)) {
    AskDeposedLeader<controller::CommandReply>(world, process, now, *command,
                                               &ClientRequests::HandleCommand);
  }
  for (const auto& [id, session] : truth->sessions().sessions) {
    if (!stale->sessions().sessions.Contains(id)) {
      v1::AcquireLockRequest request;
      request.set_session_id(session->session_id());
      request.set_key("probe");
      return AskDeposedLeader<v1::AcquireLockResponse>(world, process, now, request,
                                                       &ClientRequests::HandleAcquireLock);
    }
  }
}

}  // namespace

void ProbeDeposedLeaders(World& world) {
  world.queue.After(kProbeInterval, [&world] { ProbeDeposedLeaders(world); });
  for (const auto& machine : world.controllers) {
    if (SimProcess* process = world.RunningOn(machine.first);
        process != nullptr && IsDeposed(world, *process) && IsProbeDue(world, *process)) {
      // This is a whole turn, in which the requests overtake the peers' messages after a pause.
      process->RunAlone([&](Now now) {
        Probe(world, *process, now);
        if (world.tenants != nullptr) {
          world.tenants->Probe(*process, now);
        }
        process->node().HandleTimer(now);
      });
    }
  }
}

}  // namespace kvorum::sim
