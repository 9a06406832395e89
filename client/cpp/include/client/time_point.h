#pragma once

#include <grpc/support/time.h>

#include <chrono>

namespace kvorum::client {

// A point of the steady clock, which nobody sets: a wait until it is as long as was meant, whatever
// becomes of the wall clock meanwhile. Also made of a time of the wall clock, as callers have it:
// that is converted when it is given.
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

// For deadlines of gRPC, which takes the clock with the time. Its std::chrono overloads know the
// wall clock only.
gpr_timespec ToGrpcTime(TimePoint time);
TimePoint FromGrpcTime(gpr_timespec time);

}  // namespace kvorum::client
