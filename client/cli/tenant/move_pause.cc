#include "client/cli/tenant/move_pause.h"

#include <algorithm>

#include "client/cli/cli.h"
#include "client/cli/tenant/text.h"

namespace kvorum::client::cli {

MoveSeconds EstimateMovePause(MoveSeconds download, int64_t file_bytes, int64_t bytes,
                              int64_t items) {
  constexpr double kBytesPerSecond = 20e6;
  constexpr double kItemsPerSecond = 100e3;
  constexpr double kDownloadsPerImport = 3;
  constexpr MoveSeconds kCalls{0.5};
  const MoveSeconds by_rates(static_cast<double>(bytes) / kBytesPerSecond +
                             static_cast<double>(items) / kItemsPerSecond);
  const double live_share =
      std::min(static_cast<double>(bytes) / static_cast<double>(file_bytes), 1.0);
  return kCalls + download + std::max(by_rates, kDownloadsPerImport * live_share * download);
}

void PrintMovePause(std::ostream& out, const etcd_snapshot::Snapshot& snapshot, int64_t bytes,
                    MoveSeconds pause) {
  out << Format(
      "etcd has {} ({}) and {}. Writes will fail for about {:.1f} s, plus the time of your "
      "command.\n",
      TenantCountText(std::ssize(snapshot.keys), "key"), TenantSizeText(bytes),
      TenantCountText(std::ssize(snapshot.leases), "lease"), pause.count());
  const auto shortest =
      std::ranges::min_element(snapshot.leases, {}, &etcd_snapshot::Lease::ttl_seconds);
  if (shortest == snapshot.leases.end()) {
    return;
  }
  // Clients renew a lease after a third of its time.
  const double spare = static_cast<double>(shortest->ttl_seconds) * 2 / 3 - pause.count();
  out << (spare > 0 ? Format("The shortest lease has {} s, so its holder can give it up if "
                             "your command takes more than {:.1f} s.\n",
                             shortest->ttl_seconds, spare)
                    : Format("Warning: the pause will outlast the shortest lease, which has "
                             "{} s. It does not expire, but its holder may give it up.\n",
                             shortest->ttl_seconds));
}

}  // namespace kvorum::client::cli
