#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/common.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/base/uuid.h"
#include "server/controller/commands.h"
#include "server/controller/request_context.h"

namespace kvorum::controller {

// Records when the voters and brokers reach each write. It returns that timeline to a write that
// asks for it, and logs it for a slow one. All other writes of a turn share one record. Owned by
// ActiveController; loop thread only. Deterministic.
class WriteTracer {
 public:
  using Done = std::function<void(absl::StatusOr<CommandReply>)>;
  using Observer = std::function<void(const std::string& line)>;

  // The alert KvorumCommitSlow has the same threshold.
  static constexpr Duration kSlowWrite = std::chrono::milliseconds(500);
  static constexpr Duration kLogInterval = std::chrono::seconds(1);

  struct Write {
    std::string_view name;  // of the request's type; never freed
    const v1::WriteOptions& options;
    const RequestContext& context;
    std::optional<Uuid> id;
    Offset log_end;  // before the write
  };

  // `clock` returns the time of the event that the loop is handling.
  explicit WriteTracer(std::function<TimePoint()> clock) : clock_(std::move(clock)) {}

  void SetSlowWriteObserver(Observer tell) { tell_ = std::move(tell); }

  // Returns the callback that takes the place of `done`. It must run before this object ends.
  Done Follow(const Write& write, Done done);
  // Notes that the writes followed since the last call end at `log_end`.
  void OnAppended(Offset log_end);
  // Notes that a voter, the commit or a broker has reached `end`.
  void OnReached(v1::WriteStep::Kind kind, int32_t node_id, Offset end);
  // Returns true if the calls above have anything to record.
  bool is_following() const { return current_ != nullptr || !open_.empty(); }
  // Forgets all offsets, because the next leadership can have another log.
  void Stop();

 private:
  struct Step {
    v1::WriteStep::Kind kind = v1::WriteStep::KIND_UNSPECIFIED;
    int32_t node_id = 0;
    TimePoint time;
  };
  // The steps of the writes that end at one offset.
  struct Trace {
    absl::InlinedVector<Step, 6> steps;
    bool waits_for_brokers = false;
  };
  struct OpenTrace {
    Offset end;
    std::weak_ptr<Trace> trace;  // expires with its last reply
  };
  struct Followed {
    std::shared_ptr<const Trace> trace;
    std::string_view name;
    std::optional<Uuid> id;
    std::string traceparent;
    TimePoint arrival;
    Offset log_end;
    bool returns_timeline = false;
  };
  using Timeline = google::protobuf::RepeatedPtrField<v1::WriteStep>;

  void Finish(const Followed& write, absl::StatusOr<CommandReply>& reply);
  // `header` is null if the write has failed.
  Timeline MakeTimeline(const Followed& write, const v1::ResponseHeader* header) const;
  void LogSlow(const Followed& write, const absl::Status& status, const Timeline& timeline);

  const std::function<TimePoint()> clock_;
  Observer tell_ = [](const std::string&) {};
  std::shared_ptr<Trace> current_;  // of the writes whose end is not known yet
  std::vector<OpenTrace> open_;     // by offset
  size_t prune_at_ = 0;             // the size of `open_` at which expired traces are removed
  std::map<std::pair<v1::WriteStep::Kind, int32_t>, Offset> reached_;
  TimePoint next_line_{};
  int64_t unlogged_ = 0;  // slow writes since the last line
};

}  // namespace kvorum::controller
