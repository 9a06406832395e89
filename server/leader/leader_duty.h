#pragma once

#include <google/protobuf/message.h>

#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/time.h"
#include "server/commands/commands.h"

namespace kvorum::controller {

// A job of the leader that keeps soft state, follows the commands and has timers, such as the
// expiry of sessions. ActiveController calls all its duties in a fixed order, and only while the
// plan is started. A duty appends its own records through the Plan, and the hooks do not see those.
// Loop thread only.
class LeaderDuty {
 public:
  virtual ~LeaderDuty() = default;

  // Builds the soft state from the plan, at the start of a leadership.
  virtual void Start(TimePoint /*now*/) {}
  virtual void Stop() {}

  // These are called in this order for each command. Only the first and the last may append.
  virtual void BeforeCommand(Now /*now*/, const CommandRequest& /*command*/) {}
  // These two are called if the command appends records.
  virtual void BeforeAppend(Now /*now*/, const CommandRequest& /*command*/,
                            const std::vector<v1::MetadataRecord>& /*records*/) {}
  virtual void AfterAppend(TimePoint /*now*/) {}
  // Is called if the command has succeeded, unless it only validates or repeats a stored reply.
  // `response` has the type that belongs to `command`.
  virtual void OnExecuted(const CommandRequest& /*command*/,
                          const google::protobuf::Message& /*response*/) {}
  virtual void AfterCommand(Now /*now*/, const CommandRequest& /*command*/) {}

  // Does the work that is due. It can be called before NextDeadline().
  virtual void HandleTimer(Now now) = 0;
  virtual TimePoint NextDeadline() const = 0;
};

}  // namespace kvorum::controller
