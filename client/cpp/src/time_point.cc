#include "client/time_point.h"

namespace kvorum::client {

gpr_timespec ToGrpcTime(TimePoint time) {
  if (time == TimePoint::max()) {
    return gpr_inf_future(GPR_CLOCK_MONOTONIC);
  }
  const std::chrono::nanoseconds left = time - TimePoint::Steady::now();
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(left.count(), GPR_TIMESPAN));
}

TimePoint FromGrpcTime(gpr_timespec time) {
  if (gpr_time_cmp(time, gpr_inf_future(time.clock_type)) == 0) {
    return TimePoint::max();
  }
  const gpr_timespec left = gpr_convert_clock_type(time, GPR_TIMESPAN);
  return TimePoint::Steady::now() + std::chrono::seconds(left.tv_sec) +
         std::chrono::nanoseconds(left.tv_nsec);
}

}  // namespace kvorum::client
