// Implements `kvorumctl lock` and `kvorumctl elect`.
#include "client/lock.h"

#include <atomic>
#include <future>
#include <memory>
#include <string>

#include "client/cli/holding.h"
#include "client/cli/json.h"
#include "client/election.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kLockTurn{200};

struct LockArgs {
  std::string name;
  std::string name_space;
  std::string value = ThisProcessName();
  std::string max_wait;  // empty for no limit
  bool is_try = false;
  bool listens = false;
  bool shows = false;
  HoldArgs hold;
};

void PrintHolder(const CommandContext& context, const LockArgs& args, const ElectedLeader& holder) {
  if (context.json()) {
    context.out << JsonLine({{"key", args.name},
                             {"value", holder.value},
                             {"lock_number", std::to_string(holder.lock_number)}});
  } else if (holder.lock_number == 0) {
    context.out << Format("{} is not held\n", args.name);
  } else {
    context.out << Format("{} is held by {} with number {}\n", args.name, ValueText(holder.value),
                          holder.lock_number);
  }
  context.out.flush();
}

LockOptions LockOptionsOf(const LockArgs& args) {
  LockOptions options{.name_space = args.name_space,
                      .key = args.name,
                      .value = args.value,
                      .session = SessionOptionsOf(args.hold, "lock")};
  if (args.is_try || !args.max_wait.empty()) {
    options.wait = args.is_try ? std::chrono::milliseconds(0) : ParseDuration(args.max_wait);
  }
  return options;
}

// Acquires the lock. If a signal arrives first, leaves the queue and stores the signal in `signal`.
Result<std::unique_ptr<Lock>> AcquireUntilSignal(const CommandContext& context, LockOptions options,
                                                 CaughtSignals& signals, int& signal) {
  std::stop_source stop;
  options.stop = stop.get_token();
  std::atomic<bool> is_done = false;
  auto acquired = std::async(std::launch::async, [&] {
    Result<std::unique_ptr<Lock>> result = Lock::Acquire(*context.client, options);
    is_done = true;
    signals.Interrupt();
    return result;
  });
  while (!is_done && signal == 0) {
    signal = signals.Wait(kLockTurn);
  }
  stop.request_stop();
  return acquired.get();
}

ExitCode HoldLock(const CommandContext& context, const LockArgs& args) {
  CaughtSignals signals;
  int signal = 0;
  const auto acquired = AcquireUntilSignal(context, LockOptionsOf(args), signals, signal);
  if (signal == SIGINT) {
    DeferInterrupt(/*to_group=*/false);
  }
  if (signal != 0) {
    return ExitCode{128 + signal};
  }
  if (!acquired.ok()) {
    return context.Fail(acquired.error());
  }
  if (*acquired == nullptr) {
    context.err << Format(
        "error: {} is held by another client; `kvorumctl entry get` shows the holder, or "
        "`kvorumctl "
        "status` the wait after a restore\n",
        args.name);
    return ExitCode::kConflict;
  }
  Lock& lock = **acquired;
  if (args.hold.command.empty()) {
    PrintHolder(context, args, {args.value, lock.number()});
  }
  const Holding holding{
      lock.session(), "the lock", {{"KVORUM_LOCK_NUMBER", std::to_string(lock.number())}}};
  const ExitCode code = Hold(context, args.hold, holding, signals);
  if (const std::optional<CallError> error = lock.Release()) {
    context.err << Format(
        "note: the lock could not be released and will be free when its session expires: {}\n",
        ToText(*error));
  }
  return code;
}

ExitCode FollowElection(const CommandContext& context, const LockArgs& args) {
  using Steady = std::chrono::steady_clock;
  CaughtSignals signals;
  const ElectionObserver observer(
      context.endpoints, args.name_space, args.name,
      [&](const ElectedLeader& leader) { PrintHolder(context, args, leader); },
      /*on_warning=*/nullptr);
  Steady::time_point last_open = Steady::now();
  while (signals.Wait(kLockTurn) == 0 && !IsReaderGone(context.out)) {
    const WatcherStatus status = observer.status();
    if (status.refusal.has_value()) {
      return context.Fail(*status.refusal);
    }
    last_open = status.is_open ? Steady::now() : last_open;
    if (Steady::now() - last_open >= context.timeout) {
      return context.Fail(LocalError(grpc::StatusCode::UNAVAILABLE,
                                     "no stream within the timeout: " + status.last_error));
    }
  }
  return ExitCode::kOk;
}

ExitCode RunElection(const CommandContext& context, const LockArgs& args) {
  if (!args.shows && !args.listens) {
    return HoldLock(context, args);
  }
  // Read before --listen too, so that an invalid name or a missing permission fails immediately.
  const auto leader = FindElectedLeader(*context.client, args.name_space, args.name);
  if (!leader.ok()) {
    return context.Fail(leader.error());
  }
  if (args.listens) {
    return FollowElection(context, args);
  }
  PrintHolder(context, args, *leader);
  return leader->lock_number == 0 ? ExitCode::kNotFound : ExitCode::kOk;
}

void AddLockOptions(CLI::App& verb, LockArgs& args) {
  verb.add_option("NAME", args.name, "Specify the key of the lock's entry")->required();
  verb.add_option("--namespace", args.name_space, "Use this namespace instead of the default one");
  AddTtlOption(verb, args.hold);
  CLI::Option* is_try =
      verb.add_flag("--try", args.is_try, "Exit with code 4 immediately if the lock is held");
  verb.add_option("--max-wait", args.max_wait,
                  "Exit with code 4 after waiting this long (default: no limit)")
      ->excludes(is_try)
      ->check([](const std::string& text) {
        return ParseDuration(text).count() > 0
                   ? std::string()
                   : Format("{} is not a number with its unit, 1ms to 24h", text);
      });
}

}  // namespace

void AddLockCommands(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<LockArgs>();
  CLI::App* lock = AddVerb(app, context, "lock",
                           "Acquire a lock and hold it while COMMAND runs, or until Ctrl-C. "
                           "COMMAND gets the fencing token in KVORUM_LOCK_NUMBER. If the lock is "
                           "about to expire, COMMAND is stopped and the exit code is 6",
                           HoldLock, args);
  AddLockOptions(*lock, *args);
  lock->add_option("--value", args->value,
                   "Publish this value while the lock is held (default: host:pid)");
  AddCommandWords(*lock, args->hold);

  CLI::App* elect =
      AddVerb(app, context, "elect",
              "Join or observe an application's leader election. A winner leads until Ctrl-C",
              RunElection, args);
  AddLockOptions(*elect, *args);
  CLI::Option* value =
      elect->add_option("VALUE", args->value, "Campaign under this name (default: host:pid)");
  CLI::Option* shows =
      elect->add_flag("--show", args->shows,
                      "Print the leader without campaigning. Exits with code 3 if there is none");
  shows->excludes(value);
  elect
      ->add_flag("--listen", args->listens,
                 "Print the leader and every change of leader without campaigning")
      ->excludes(value)
      ->excludes(shows);
}

}  // namespace kvorum::client::cli
