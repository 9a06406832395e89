#include "client/cli/import/etcd_follower.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/cli/import/command_output.h"
#include "client/cli/json.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

// Batches etcd's changes into commits that end on revision boundaries, so that readers see only
// states that existed in etcd. Use from one thread.
//
// The watch starts at the newest change in the dump, and not after the revision in its header, for
// two reasons. The header of `etcdctl get --rev N` has the current revision instead of N. And etcd
// 3.4 silently omits a deletion at the revision at which it was compacted, so the watch must start
// early enough to be refused instead. Only the net effect of the changes up to the header's
// revision, called the history here, is applied. It is empty for a current dump.
class EtcdFollower {
 public:
  EtcdFollower(const CommandContext& context, const ImportArgs& args, const ForeignDump& dump,
               EntryWriter& writer)
      : context_(context),
        args_(args),
        writer_(writer),
        cluster_(dump.etcd_cluster),
        dump_revision_(dump.etcd_revision),
        taken_revision_(dump.etcd_revision),
        written_revision_(dump.etcd_revision) {
    for (const ForeignKey& key : dump.keys) {
      newest_dumped_ = std::max(newest_dumped_, std::min(key.revision, dump_revision_));
      dumped_keys_.insert(key.key);
    }
  }

  ExitCode Run() {
    const StopSignals stop;
    context_.err << fmt::format("following etcd from revision {}\n", dump_revision_ + 1);
    ExitCode code = ExitCode::kOk;
    for (int64_t start = 0; code == ExitCode::kOk && start < start_;) {
      start = start_;
      code = Watch(stop);
    }
    return code;
  }

  int64_t written_revision() const { return written_revision_; }

 private:
  // Runs the command once. Returns kOk with a higher `start_` if it must be run again.
  ExitCode Watch(const StopSignals& stop) {
    // etcd marks no end of the history, but it sends the next part every 100 ms.
    constexpr std::chrono::milliseconds kHistoryPause{2000};
    const int64_t start = start_;
    // The options are for env(1), because etcdctl refuses a flag whose variable is also set.
    CommandOutput watch(
        fmt::format("-u ETCDCTL_REV -u ETCDCTL_WRITE_OUT {} --rev={} --write-out=json",
                    args_.follow, std::max(start, newest_dumped_)),
        context_.err);
    ExitCode code = ExitCode::kOk;
    while (code == ExitCode::kOk && !is_switched_ && start_ == start) {
      if (!history_.empty() && !watch.AwaitLine(stop, kHistoryPause)) {
        code = TakeHistory();
      } else if (const std::optional<std::string> line = watch.NextLine(stop)) {
        code = TakeLine(*line);
      } else if (!stop.raised()) {
        return context_.Refuse("the command of --follow has ended", ExitCode::kFailed);
      } else {
        return args_.until.empty() ? Flush()
                                   : context_.Refuse("stopped before the --until key was written",
                                                     ExitCode::kFailed);
      }
      if (code == ExitCode::kOk && (is_switched_ || !watch.HasLine())) {
        code = Flush();
      }
    }
    return code;
  }

  ExitCode RestartAt(int64_t compacted) {
    if (compacted > dump_revision_ || compacted <= start_) {
      return context_.Refuse("--follow: etcd has compacted the changes since the dump",
                             ExitCode::kFailed);
    }
    context_.err << fmt::format(
        "note: etcd keeps no revision before {}, so the import assumes that the dump was not taken "
        "with a lower --rev\n",
        compacted);
    start_ = compacted;
    return ExitCode::kOk;
  }

  ExitCode TakeHistory() {
    for (const auto& [key, change] : std::exchange(history_, {})) {
      if (const ExitCode code = TakeChange(change); code != ExitCode::kOk) {
        return code;
      }
    }
    return ExitCode::kOk;
  }

  void NoteHistory(const ForeignKey& change) {
    if (change.is_deleted && !dumped_keys_.contains(change.key)) {
      history_.erase(change.key);
    } else if (change.revision > newest_dumped_) {
      history_[change.key] = change;
    }
  }

  ExitCode TakeLine(const std::string& line) {
    if (Trim(line).empty() || line.starts_with("progress notify")) {
      return ExitCode::kOk;
    }
    const Reading<ForeignDump> events = ParseEtcdEvents(line);
    if (!events.value.has_value()) {
      return context_.Refuse("--follow: " + events.why, ExitCode::kFailed);
    }
    if (events.value->compact_revision != 0) {
      return RestartAt(events.value->compact_revision);
    }
    // Tools such as jq 1.6 round the id in a dump to a double.
    if (static_cast<double>(events.value->etcd_cluster) != static_cast<double>(cluster_)) {
      return context_.Refuse("--follow watches another etcd cluster than the one that was dumped",
                             ExitCode::kConflict);
    }
    for (const ForeignKey& change : events.value->keys) {
      if (change.revision <= dump_revision_) {
        NoteHistory(change);
        continue;
      }
      if (const ExitCode code = TakeHistory(); code != ExitCode::kOk) {
        return code;
      }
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
    taken_revision_ = std::max(taken_revision_, change.revision);
    is_switched_ = is_switched_ || (change.key == args_.until && !change.is_deleted);
    const std::optional<std::string> key = args_.EntryKeyOf(change.key);
    if (!key.has_value()) {
      return ExitCode::kOk;
    }
    if (change.is_deleted || change.is_ephemeral) {
      pending_[*key] = std::nullopt;
    } else if (const std::string unfit = WhyUnfit(*key, change.value, args_.limits);
               unfit.empty()) {
      pending_[*key] = change.value;
      pending_bytes_ += key->size() + change.value.size();
    } else if (args_.skips_unfit) {
      context_.err << Format("note: skipped {}: {}\n", ValueText(*key), unfit);
      pending_[*key] = std::nullopt;  // its previous value is stale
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
  const int64_t dump_revision_;
  int64_t newest_dumped_ = 0;  // the highest revision of a key in the dump
  int64_t start_ = 1;          // the oldest revision that etcd may still have
  std::set<std::string_view> dumped_keys_;
  std::map<std::string, ForeignKey> history_;  // the last change of each key, until it is applied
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
  context.out << (context.json() ? JsonLine({{"revision", revision}, {"written", count}})
                                 : fmt::format("followed etcd to revision {}: {} changes written\n",
                                               revision, count));
  if (code != ExitCode::kOk) {
    context.err << "hint: to resume, import a new dump with --overwrite --prune\n";
  }
  return code;
}

}  // namespace kvorum::client::cli
