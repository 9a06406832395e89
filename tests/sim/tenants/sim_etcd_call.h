#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "google/protobuf/message.h"
#include "server/base/random.h"
#include "server/etcd/api/call.h"
#include "tests/sim/tenants/call_checker.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class SimEtcdLoop;

// A client's call to one member. It stands in for the gateway, and runs on one of that member's
// etcd loops, which owns it.
class SimEtcdCall : public etcd::CallSink, public std::enable_shared_from_this<SimEtcdCall> {
 public:
  struct Setup {
    World& world;
    CallChecker& checker;
    SimProcess& process;
    SimEtcdLoop& loop;
    uint64_t tenant = 0;
    Random random;
  };

  SimEtcdCall(Setup setup, etcd::Method method) : setup_(setup), method_(method) {}

  // Calls `on_ended` when the call has ended in any way.
  void Open(std::function<void()> on_ended);
  // Ends the call without a result, as a client does that has gone.
  void Abandon();
  // Returns what the call still waits for, or an empty text if it may stay open.
  virtual std::string Missing() const { return "a call does not end"; }
  SimEtcdLoop& loop() const { return setup_.loop; }

 protected:
  virtual void OnOpened() = 0;
  virtual void OnResponse(const std::string& message) = 0;
  // `status` is kCancelled if the call was abandoned.
  virtual void OnEnded(const absl::Status& /*status*/) {}

  void SendRequest(const google::protobuf::Message& request);
  void HalfClose();
  // Runs `task` on the loop after `delay`, unless the call has ended.
  void After(Duration delay, std::function<void()> task);
  // Makes the sink unwritable for this time.
  void Block(Duration length);

  World& world() const { return setup_.world; }
  CallChecker& checker() const { return setup_.checker; }
  SimProcess& process() const { return setup_.process; }
  Random& random() { return setup_.random; }
  etcd::Method method() const { return method_; }
  const CallStart& start() const { return start_; }

 private:
  // CallSink.
  void Send(std::string message) override;
  void BeginMessage(size_t size) override { announced_ = size; }
  void SendPart(std::string part) override;
  bool IsWritable() const override { return is_writable_; }
  void Finish(const absl::Status& status) override;

  Setup setup_;
  const etcd::Method method_;
  CallStart start_;
  std::shared_ptr<etcd::Call> call_;  // null before Open, and after the end
  std::function<void()> on_ended_;
  size_t announced_ = 0;
  std::string parts_;
  bool is_writable_ = true;
  bool has_ended_ = false;
};

// Returns the only principal that is bound to the tenant of this name.
inline std::string PrincipalOfTenant(const std::string& name) { return "User:" + name; }

}  // namespace kvorum::sim
