#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "server/etcd/api/call.h"
#include "server/etcd/front/traffic_meter.h"

namespace kvorum::etcd {

// Passes a call's responses on, and counts them. It borrows both of its arguments.
class MeteredSink final : public CallSink {
 public:
  MeteredSink(CallSink& sink, Traffic& traffic) : sink_(sink), traffic_(traffic) {}

  void Send(std::string message) override {
    traffic_.work += tenants::kWorkOfResponse;
    traffic_.sent_bytes += std::ssize(message);
    sink_.Send(std::move(message));
  }
  void BeginMessage(size_t size) override {
    traffic_.work += tenants::kWorkOfResponse;
    sink_.BeginMessage(size);
  }
  void SendPart(std::string part) override {
    traffic_.sent_bytes += std::ssize(part);
    sink_.SendPart(std::move(part));
  }
  bool IsWritable() const override { return sink_.IsWritable(); }
  void Finish(const absl::Status& status) override { sink_.Finish(status); }

 private:
  CallSink& sink_;
  Traffic& traffic_;
};

}  // namespace kvorum::etcd
