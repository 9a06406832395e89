#include "server/node/open_downloads.h"

#include <utility>

#include "kvorum/v1/maintenance.pb.h"

namespace kvorum {

OpenDownloads::RevokedFlag OpenDownloads::Add(CallerPtr caller) {
  std::erase_if(downloads_, [](const Download& download) { return download.is_revoked.expired(); });
  auto is_revoked = std::make_shared<OneWayFlag>();
  downloads_.push_back({std::move(caller), is_revoked});
  return is_revoked;
}

void OpenDownloads::Reauthorize(const AccessPolicy& policy, const MetadataImage& image) {
  std::erase_if(downloads_, [&](const Download& download) {
    const std::shared_ptr<OneWayFlag> is_revoked = download.is_revoked.lock();
    if (is_revoked == nullptr) {
      return true;
    }
    if (policy.Blocks(image.acls(), download.caller.get()) ||
        (policy.authorization == Authorization::kOn &&
         !Authorize(policy, AuthorizationContext(image), download.caller,
                    v1::DownloadBackupRequest())
              .status.ok())) {
      is_revoked->Set();
    }
    return is_revoked->is_set();
  });
}

}  // namespace kvorum
