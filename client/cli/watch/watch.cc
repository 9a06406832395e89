#include <fmt/format.h>

#include <atomic>
#include <csignal>
#include <limits>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/cli/cli.h"
#include "client/cli/json.h"
#include "client/cli/watch/selection.h"
#include "client/cli/watch/start.h"
#include "client/common/text/value_parser.h"
#include "client/metadata_watcher.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

// Without what is secret: terminals and pipes are logs, too.
v1::MetadataRecord WithoutSecrets(v1::MetadataRecord record) {
  HideSecrets(record);
  return record;
}

constexpr timespec kTurn{0, 20'000'000};  // of the waiting main thread: 20 ms

// Without a stream for so long, the watch says so: another controller is found sooner.
constexpr std::chrono::milliseconds kPatience{1000};

struct WatchArgs {
  std::string from = "snapshot";
  int64_t count = 0;  // 0: no end
  bool all = false;
  std::string duration;  // as --timeout; empty: no end
  SelectionArgs selection;

  // -1: `from` is none.
  int64_t offset() const { return ParseWhole(from).value.value_or(-1); }
};

// Prints what arrives. Owned by Watch; called on the watcher's thread, which alone writes to `out`
// until the watcher is stopped.
class Printer : public MetadataListener {
 public:
  Printer(const CommandContext& context, const WatchArgs& args, WatchSelection selection)
      : context_(context), args_(args), selection_(std::move(selection)) {}

  bool done() const { return done_.load(); }
  // A snapshot came instead of the commits from --from on. REQUIRES: the watcher is stopped.
  bool has_missed_start() const { return has_missed_start_; }
  const std::string& json_error() const { return json_error_; }

  void OnReset(const v1::Reset& reset) override {
    if (is_starting_) {
      return;
    }
    Line(context_.json()
             ? WithField(Json::object(), "reset", reset)
             : Format("- - reset {} {}", v1::Reset::Reason_Name(reset.reason()), reset.message()));
  }
  void OnSnapshotBegin() override {
    if (is_starting_ && first_offset_ >= 0) {
      has_missed_start_ = true;
      done_.store(true);
    }
  }
  std::optional<ApplyError> OnSnapshotRecords(const Records& records) override {
    for (const v1::MetadataRecord& record : records) {
      if (!selection_.Takes(record) || is_starting_) {
        continue;
      }
      Line(context_.json() ? WithField({{"snapshot", true}}, "record", WithoutSecrets(record))
                           : "- - " + RecordText(record));
    }
    return std::nullopt;
  }
  void OnSnapshotEnd(const v1::Position& position) override {
    if (std::exchange(is_starting_, false)) {
      return;
    }
    Line(context_.json() ? WithField(Json::object(), "snapshot_end", position)
                         : fmt::format("{} {} snapshot-end", position.offset(), position.epoch()));
  }
  std::optional<ApplyError> OnCommit(const CommittedRecords& commit) override {
    if (done_.load()) {
      return std::nullopt;
    }
    is_starting_ = false;
    int index = 0;
    bool shown = false;
    for (const v1::MetadataRecord& record : commit.records) {
      const int64_t offset = commit.OffsetOf(index++);
      if (selection_.Takes(record) && offset >= first_offset_ &&
          (args_.all || !record.has_no_op())) {
        shown = true;
        Line(context_.json()
                 ? WithField({{"offset", offset}, {"epoch", commit.to.epoch()}}, "record",
                             WithoutSecrets(record))
                 : fmt::format("{} {} {}", offset, commit.to.epoch(), RecordText(record)));
      }
    }
    if (shown && ++shown_count_ == args_.count) {
      done_.store(true);
    }
    return std::nullopt;
  }
  void OnBookmark(const v1::Bookmark& /*bookmark*/) override {
    is_starting_ = is_starting_ && first_offset_ >= 0;
  }

 private:
  // Returns `object` with one more field, as one line. A failed conversion ends the watch.
  std::string WithField(Json object, const char* name, const google::protobuf::Message& value) {
    try {
      object[name] = JsonOf(value);
    } catch (const JsonConversionError& error) {
      json_error_ = error.what();
      done_.store(true);
    }
    return JsonText(object, -1);
  }

  // Flushed at once: the reader may be a script that waits for this very line.
  void Line(const std::string& line) {
    if (!done_.load() && !(context_.out << line << std::endl)) {
      done_.store(true);  // nobody reads it, or it finds no room
    }
  }

  const CommandContext& context_;
  const WatchArgs& args_;
  WatchSelection selection_;
  const int64_t first_offset_ = args_.offset();
  // A filtered stream begins with a snapshot even if none was asked for. That one is not shown.
  bool is_starting_ = args_.from != "snapshot";
  bool has_missed_start_ = false;
  std::string json_error_;
  int64_t shown_count_ = 0;
  std::atomic<bool> done_{false};
};

// Whether there is a stream, and how long the watch goes on without one. Owned by Watch; its
// thread.
class StreamCheck {
 public:
  explicit StreamCheck(const CommandContext& context) : context_(context) {}

  // Why the watch has to end, if it has to.
  std::optional<CallError> Look(const WatcherStatus& status) {
    if (status.refusal.has_value() && ExitCodeFor(*status.refusal) == ExitCode::kNotAllowed) {
      return status.refusal;
    }
    if (!status.fatal_error.empty()) {
      return LocalError(grpc::StatusCode::FAILED_PRECONDITION, status.fatal_error);
    }
    const bool was_noted = std::exchange(began_unconfirmed_, status.began_unconfirmed);
    if (began_unconfirmed_ && !was_noted) {
      context_.err << Format(
          "note: no leader confirmed the start, so the snapshot from {} may be behind\n",
          status.endpoint);
    }
    const Clock::time_point now = Clock::now();
    if (status.is_open) {
      last_open_ = now;
      if (is_missed_) {
        context_.err << Format("the stream resumed from {}\n", status.endpoint);
      }
      is_missed_ = false;
      is_new_ = false;
      return std::nullopt;
    }
    if (now - last_open_ >= context_.timeout) {
      return NoStream(status);
    }
    if (!is_missed_ && now - last_open_ >= kPatience) {
      is_missed_ = true;
      context_.err << Format("no stream is open, retrying for {}: {}\n", context_.timeout_text,
                             status.last_error);
    }
    return std::nullopt;
  }

  // The same when the time for the watch is over.
  std::optional<CallError> LookBack(const WatcherStatus& status) const {
    return is_missed_ || is_new_ ? std::optional(NoStream(status)) : std::nullopt;
  }

 private:
  using Clock = std::chrono::steady_clock;

  static CallError NoStream(const WatcherStatus& status) {
    return LocalError(grpc::StatusCode::UNAVAILABLE,
                      Format("no stream within the timeout: {}", status.last_error));
  }

  const CommandContext& context_;
  Clock::time_point last_open_ = Clock::now();
  bool is_new_ = true;      // no stream has been open yet
  bool is_missed_ = false;  // and the user knows
  bool began_unconfirmed_ = false;
};

// Until one of `signals` comes, or nothing is left to do: why, if that is an error.
std::optional<CallError> Follow(const CommandContext& context, const WatchArgs& args,
                                const sigset_t& signals, const Printer& printer,
                                const MetadataWatcher& watcher) {
  using std::chrono::steady_clock;
  const steady_clock::time_point end = args.duration.empty()
                                           ? steady_clock::time_point::max()
                                           : steady_clock::now() + ParseDuration(args.duration);
  StreamCheck check(context);
  while (!printer.done() && sigtimedwait(&signals, nullptr, &kTurn) < 0) {
    const WatcherStatus status = watcher.status();
    if (std::optional<CallError> problem = check.Look(status)) {
      return problem;
    }
    if (steady_clock::now() >= end) {
      return check.LookBack(status);
    }
    if (IsReaderGone(context.out)) {
      return std::nullopt;
    }
  }
  return std::nullopt;
}

Result<MetadataWatcherOptions> PrepareStream(const CommandContext& context, const WatchArgs& args,
                                             WatchSelection& selection) {
  MetadataWatcherOptions options;
  options.subscriber_id = "kvorumctl watch";
  options.on_warning = nullptr;  // StreamCheck reports outages
  if (args.offset() >= 0) {
    const Result<v1::Position> start = FindWatchStart(context, args.offset());
    if (!start.ok()) {
      return start.error();
    }
    options.resume_from = *start;
    // Prefer the whole log, because a filter by topic cannot always resume (guarantee S1).
    Result<uint64_t> filter_id = FindFilterId(context, {});
    if (filter_id.ok() ? *filter_id != 0
                       : filter_id.error().code == grpc::StatusCode::PERMISSION_DENIED) {
      options.filter = selection.ToFilter();
      filter_id = FindFilterId(context, options.filter);
    }
    if (!filter_id.ok()) {
      return filter_id.error();
    }
    options.resume_filter_id = *filter_id;
    if (const std::optional<CallError> error = selection.LookUpTopics(context)) {
      return *error;
    }
  } else if (!selection.is_all()) {
    options.filter = selection.ToFilter();
    if (const std::optional<CallError> fault = FindTextFault(options.filter)) {
      return *fault;
    }
  } else if (args.from == "now") {
    const Result<v1::DescribeQuorumResponse> answer = context.client->DescribeQuorum({});
    if (!answer.ok()) {
      return answer.error();
    }
    options.resume_from = answer->header().applied();
  }
  options.skips_empty_commits =
      options.filter.kinds_size() == 1 && options.filter.kinds(0) == "entry";
  return options;
}

ExitCode Watch(const CommandContext& context, const WatchArgs& args) {
  WatchSelection selection(args.selection);
  const Result<MetadataWatcherOptions> options = PrepareStream(context, args, selection);
  if (!options.ok()) {
    return context.Fail(options.error());
  }
  sigset_t signals;
  sigset_t before;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, &before);
  Printer printer(context, args, std::move(selection));
  MetadataWatcher watcher(context.endpoints, *options, printer);
  watcher.Start();
  const std::optional<CallError> problem = Follow(context, args, signals, printer, watcher);
  watcher.Stop();
  if (IsReaderGone(context.out)) {
    context.out.setstate(std::ios::badbit);  // as if there had been something to write
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (!printer.json_error().empty()) {
    return context.Refuse(printer.json_error(), ExitCode::kFailed);
  }
  if (printer.has_missed_start()) {
    return context.Refuse(
        "the controller does not stream from that offset: it is too far back, the controller is "
        "older than this program, or your permissions were granted "
        "later; 'kvorumctl history' shows what changed",
        ExitCode::kNotFound);
  }
  return problem.has_value() ? context.Fail(*problem) : ExitCode::kOk;
}

}  // namespace

void AddWatchCommand(CLI::App& app, CommandContext& context) {
  CLI::App* watch =
      app.add_subcommand("watch",
                         "Stream committed changes as offset, epoch and record. Stops on Ctrl-C, "
                         "or if no controller provides a stream for --timeout");
  const auto args = std::make_shared<WatchArgs>();
  watch
      ->add_option("--from", args->from,
                   "Start from a snapshot of the current state, from now, or from an offset")
      ->type_name("{snapshot,now}|OFFSET")
      ->transform([](const std::string& text) {
        if (!IsSameWord(text, "snapshot") && !IsSameWord(text, "now") &&
            ParseWhole(text).value.value_or(-1) < 0) {
          throw CLI::ValidationError(text + " is not snapshot, now or an offset");
        }
        return absl::AsciiStrToLower(text);
      })
      ->capture_default_str();
  AddSelectionFlags(*watch, args->selection);
  watch->add_option("--count", args->count, "Stop after this many commits; 0 means no limit")
      ->check(AtLeast(0, std::numeric_limits<int64_t>::max()));
  watch->add_flag("--all", args->all, "Include no-op records");
  watch
      ->add_option("--for", args->duration,
                   "Stop after this time, for example 10s (default: never)")
      ->check(CLI::Validator(
          [](const std::string& text) {
            return ParseDuration(text).count() > 0
                       ? std::string()
                       : Format("{} is not a number with its unit, 1ms to 24h, for example 10s",
                                text);
          },
          ""));
  watch->callback(
      [&context, args] { context.action = [&context, args] { return Watch(context, *args); }; });
}

}  // namespace kvorum::client::cli
