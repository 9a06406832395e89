#include "client/cli/import/etcd_follower.h"

#include <fmt/core.h>

#include <utility>

#include "client/cli/import/command_output.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

// Batches etcd's changes into commits that end on revision boundaries, so that readers see only
// states that existed in etcd. Use from one thread.
class EtcdFollower {
 public:
  EtcdFollower(const CommandContext& context, const ImportArgs& args, const ForeignDump& dump,
               EntryWriter& writer)
      : context_(context),
        args_(args),
        writer_(writer),
        cluster_(dump.etcd_cluster),
        taken_revision_(dump.etcd_revision),
        written_revision_(dump.etcd_revision) {}

  ExitCode Run() {
    const StopSignals stop;
    CommandOutput watch(
        fmt::format("{} --rev={} --write-out=json", args_.follow, taken_revision_ + 1));
    context_.err << fmt::format("following etcd from revision {}\n", taken_revision_ + 1);
    ExitCode code = ExitCode::kOk;
    while (code == ExitCode::kOk && !is_switched_) {
      const std::optional<std::string> line = watch.NextLine(stop);
      if (!line.has_value()) {
        if (!stop.raised()) {
          return context_.Refuse("the command of --follow has ended", ExitCode::kFailed);
        }
        return args_.until.empty() ? Flush()
                                   : context_.Refuse("stopped before the --until key was written",
                                                     ExitCode::kFailed);
      }
      code = TakeLine(*line);
      if (code == ExitCode::kOk && (is_switched_ || !watch.HasLine())) {
        code = Flush();
      }
    }
    return code;
  }

  int64_t written_revision() const { return written_revision_; }

 private:
  ExitCode TakeLine(const std::string& line) {
    if (line.starts_with("progress notify")) {
      return ExitCode::kOk;
    }
    const Reading<ForeignDump> events = ParseEtcdEvents(line);
    if (!events.value.has_value()) {
      return context_.Refuse("--follow: " + events.why, ExitCode::kFailed);
    }
    if (events.value->etcd_cluster != cluster_) {
      return context_.Refuse("--follow watches another etcd cluster than the one that was dumped",
                             ExitCode::kConflict);
    }
    for (const ForeignKey& change : events.value->keys) {
      const bool begins_revision = change.revision != taken_revision_;
      if (begins_revision && is_switched_) {
        break;
      }
      // Leave space for one more transaction at etcd's default limits of 128 operations and 1.5
      // MiB.
      const bool is_full = std::ssize(pending_) >= EntryWriter::kMaxOperations / 2 ||
                           pending_bytes_ >= EntryWriter::kMaxBytes / 3;
      ExitCode code = begins_revision && is_full ? Flush() : ExitCode::kOk;
      code = code == ExitCode::kOk ? TakeChange(change) : code;
      if (code != ExitCode::kOk) {
        return code;
      }
    }
    return ExitCode::kOk;
  }

  ExitCode TakeChange(const ForeignKey& change) {
    taken_revision_ = change.revision;
    is_switched_ = is_switched_ || (change.key == args_.until && !change.is_deleted);
    const std::optional<std::string> key = args_.EntryKeyOf(change.key);
    if (!key.has_value()) {
      return ExitCode::kOk;
    }
    if (change.is_deleted || change.is_ephemeral) {
      pending_[*key] = std::nullopt;
    } else if (const std::string unfit = WhyUnfit(*key, change.value); unfit.empty()) {
      pending_[*key] = change.value;
      pending_bytes_ += key->size() + change.value.size();
    } else if (args_.skips_unfit) {
      context_.err << Format("note: skipped {}: {}\n", ValueText(*key), unfit);
    } else {
      return context_.Refuse(fmt::format("{}: {}; see --skip-unfit", ValueText(*key), unfit),
                             ExitCode::kFailed);
    }
    return ExitCode::kOk;
  }

  ExitCode Flush() {
    pending_bytes_ = 0;
    const ExitCode code = writer_.Write(std::exchange(pending_, {}));
    written_revision_ = code == ExitCode::kOk ? taken_revision_ : written_revision_;
    return code;
  }

  const CommandContext& context_;
  const ImportArgs& args_;
  EntryWriter& writer_;
  const uint64_t cluster_;
  int64_t taken_revision_;
  int64_t written_revision_;
  EntryChanges pending_;
  size_t pending_bytes_ = 0;
  bool is_switched_ = false;  // the --until key has been written
};

}  // namespace

ExitCode FollowEtcd(const CommandContext& context, const ImportArgs& args, const ForeignDump& dump,
                    EntryWriter& writer) {
  const int64_t before = writer.written();
  EtcdFollower follower(context, args, dump, writer);
  const ExitCode code = follower.Run();
  const int64_t revision = follower.written_revision();
  const int64_t count = writer.written() - before;
  context.out << (context.json()
                      ? fmt::format("{{\"revision\": {}, \"written\": {}}}\n", revision, count)
                      : fmt::format("followed etcd to revision {}: {} changes written\n", revision,
                                    count));
  if (code != ExitCode::kOk) {
    context.err << "hint: to resume, import a new dump with --overwrite --prune\n";
  }
  return code;
}

}  // namespace kvorum::client::cli
