// kvorumctl lock, and kvorumctl elect.
#include "client/lock.h"

#include <atomic>
#include <future>
#include <memory>
#include <string>

#include "client/cli/holding.h"
#include "client/election.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kLockTurn{200};

struct LockArgs {
  std::string name;
  std::string name_space;
  std::string value = ThisProcessName();
  std::string max_wait;  // empty: for ever
  bool is_try = false;
  bool listens = false;
  bool shows = false;
  HoldArgs hold;
};

void PrintHolder(const CommandContext& context, const LockArgs& args, const ElectedLeader& holder) {
  if (context.json()) {
    context.out << fmt::format("{{\"key\": {}, \"value\": {}, \"lock_number\": \"{}\"}}\n",
                               JsonString(args.name), JsonString(holder.value), holder.lock_number);
  } else if (holder.lock_number == 0) {
    context.out << Format("{} is held by nobody\n", args.name);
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

// Leaves the queue when a signal comes, which is then in `signal`.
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
  if (signal != 0) {
    return ExitCode{128 + signal};
  }
  if (!acquired.ok()) {
    return context.Fail(acquired.error());
  }
  if (*acquired == nullptr) {
    context.err << Format(
        "error: {} is held by somebody else; `kvorumctl entry get` says by whom\n", args.name);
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
    context.err << Format("note: the lock is free when its time is over: {}\n", ToText(*error));
  }
  return code;
}

ExitCode FollowElection(const CommandContext& context, const LockArgs& args) {
  using Steady = std::chrono::steady_clock;
  CaughtSignals signals;
  const ElectionObserver observer(
      context.endpoints, args.name_space, args.name,
      [&](const ElectedLeader& leader) { PrintHolder(context, args, leader); });
  Steady::time_point last_open = Steady::now();
  while (signals.Wait(kLockTurn) == 0 && !IsReaderGone(context.out)) {
    const WatcherStatus status = observer.status();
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
  // Also before listening: it says at once what is wrong with the name or the caller's rights.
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
  verb.add_option("NAME", args.name, "The key of its entry")->required();
  verb.add_option("--namespace", args.name_space, "Where the key is; default: the default one");
  AddTtlOption(verb, args.hold);
  CLI::Option* is_try = verb.add_flag("--try", args.is_try, "Exit with 4 at once if it is held");
  verb.add_option("--max-wait", args.max_wait, "Exit with 4 after this time; default: never")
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
  CLI::App* lock =
      AddVerb(app, context, "lock",
              "Wait for a lock, and hold it while COMMAND runs, or until Ctrl-C. COMMAND gets "
              "KVORUM_LOCK_NUMBER, and is ended before the lock runs out: exit 6",
              HoldLock, args);
  AddLockOptions(*lock, *args);
  lock->add_option("--value", args->value, "What others read while it is held; default: host:pid");
  AddCommandWords(*lock, args->hold);

  CLI::App* elect =
      AddVerb(app, context, "elect",
              "Stand in an election of your own and lead until Ctrl-C, or see who leads",
              RunElection, args);
  AddLockOptions(*elect, *args);
  CLI::Option* value = elect->add_option("VALUE", args->value, "Who stands; default: host:pid");
  CLI::Option* shows = elect->add_flag("--show", args->shows, "Only say who leads; exit 3: nobody");
  shows->excludes(value);
  elect->add_flag("--listen", args->listens, "Only say who leads, and every change")
      ->excludes(value)
      ->excludes(shows);
}

}  // namespace kvorum::client::cli
