#pragma once

#include <grpcpp/generic/generic_stub.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/bench/systems/system.h"

namespace kvorum::bench {

// The result of one phase. A message belongs to one stream and can carry several writes. A delivery
// is one write at one subscriber.
struct Arrivals {
  std::vector<double> write_ms;     // for each acknowledged write
  std::vector<double> delivery_ms;  // from sending a write until a subscriber has it
  int64_t messages = 0;
  int64_t errors = 0;  // failed writes and missing deliveries
  double seconds = 0;  // until the last delivery
};

struct FanConnections {
  int streams_each = 1;
  // The client libraries probe the bandwidth, and grow their flow-control windows to match it.
  // Without the probe, the windows stay at 64 KiB.
  bool probes_bandwidth = false;
};

// Many subscribers of one member, which the calling thread reads through one completion queue. It
// finds the writes in a message without decoding it, so reading costs the same for every system.
class Fan {
 public:
  using Clock = std::chrono::steady_clock;

  // Returns when every subscriber has had its first message.
  Fan(System& system, const Address& member, int count, FanConnections connections);
  ~Fan();

  // Each of these writes to the leader for `duration`, and then waits for all deliveries.
  // Trickle sends `rate` writes a second, whether or not the earlier ones have been answered.
  Arrivals Trickle(Clock::duration duration, int rate);
  // Flood keeps four writes in flight.
  Arrivals Flood(Clock::duration duration);

  // Makes this share of the subscribers, and at least one, stop reading.
  void Stall(int percent);

 private:
  struct Subscriber;

  // Runs a flood if `interval` is zero.
  Arrivals Measure(Clock::duration duration, Clock::duration interval);
  // Handles one event. Returns false if there is none within `timeout`.
  bool Turn(Clock::duration timeout);
  void CountDeliveries(const grpc::ByteBuffer& message);

  System& system_;
  grpc::GenericStub leader_;
  grpc::CompletionQueue queue_;
  std::vector<std::unique_ptr<grpc::GenericStub>> stubs_;
  std::vector<std::unique_ptr<Subscriber>> subscribers_;
  int live_ = 0;  // have had their first message
  int open_ = 0;
  int stalled_ = 0;
  Clock::time_point phase_begin_ = Clock::time_point::max();
  Arrivals arrivals_;
};

}  // namespace kvorum::bench
