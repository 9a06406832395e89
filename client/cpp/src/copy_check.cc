#include "client/copy_check.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace kvorum::client {

Result<CopyCheck> CheckCopy(ControllerClient& client, const MetadataCache& cache, int32_t broker_id,
                            std::chrono::milliseconds timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  v1::DigestMetadataRequest request;
  request.set_broker_id(broker_id);
  const Result<v1::DigestMetadataResponse> response =
      client.DigestMetadata(std::move(request), {timeout});
  if (!response.ok()) {
    return response.error();
  }
  const v1::Position& position = response->position();
  const auto rest =
      std::chrono::duration_cast<std::chrono::milliseconds>(end - std::chrono::steady_clock::now());
  if (!cache.AwaitPosition(position, std::max(rest, std::chrono::milliseconds(0)))) {
    return LocalError(grpc::StatusCode::DEADLINE_EXCEEDED,
                      "the copy is not where the controller was");
  }
  const std::optional<uint64_t> own = cache.DigestAt(position);
  if (!own.has_value()) {
    return LocalError(grpc::StatusCode::ABORTED, "the copy began anew meanwhile; check again");
  }
  return CopyCheck{*own == response->digest(), position};
}

}  // namespace kvorum::client
