#include "server/admin/diagnosis.h"

#include <cstddef>
#include <utility>

#include "server/base/log.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

// The whole response must fit into a client's default limit of 4 MiB.
constexpr size_t kMaxLogBytes = size_t{2} << 20;

}  // namespace

v1::DiagnoseResponse Diagnose(const ServerConfig& config, const v1::DescribeNodeResponse& self,
                              std::string metrics) {
  v1::DiagnoseResponse out;
  out.set_node_id(self.self().node_id());
  out.set_release(KVORUM_VERSION);
  out.set_time_ms(ReadClock().wall_ms);
  out.set_settings(config.as_told);
  out.set_metrics(std::move(metrics));
  out.set_log(RecentLog(kMaxLogBytes));
  return out;
}

}  // namespace kvorum
