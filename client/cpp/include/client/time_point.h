#pragma once

#include <grpc/support/time.h>

#include <chrono>

namespace kvorum::client {

// A point on the steady clock, so changes to the wall clock do not affect a wait. A wall-clock time
// is also accepted, and is converted at construction.
class TimePoint : public std::chrono::steady_clock::time_point {
 public:
  using Steady = std::chrono::steady_clock;
  using Wall = std::chrono::system_clock;

  TimePoint() = default;
  TimePoint(Steady::time_point time) : Steady::time_point(time) {}
  TimePoint(Wall::time_point time)
      : Steady::time_point(Steady::now() +
                           std::chrono::duration_cast<Steady::duration>(time - Wall::now())) {}

  static TimePoint max() { return Steady::time_point::max(); }
};

// These convert gRPC deadlines and keep their clock type. gRPC's std::chrono overloads support only
// the wall clock.
gpr_timespec ToGrpcTime(TimePoint time);
TimePoint FromGrpcTime(gpr_timespec time);

}  // namespace kvorum::client
