#pragma once

#include <memory>
#include <vector>

#include "server/base/one_way_flag.h"
#include "server/commands/access/authorization.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Authorizes the backup downloads in progress again after each commit, so that a block or a revoked
// permission ends them. Owned by ClientRequests; loop thread only.
class OpenDownloads {
 public:
  // Is set when the caller loses its permission. Readable on any thread.
  using RevokedFlag = std::shared_ptr<const OneWayFlag>;

  // Tracks a download for as long as a copy of the result exists.
  RevokedFlag Add(CallerPtr caller);
  void Reauthorize(const AccessPolicy& policy, const MetadataImage& image);

 private:
  struct Download {
    CallerPtr caller;
    std::weak_ptr<OneWayFlag> is_revoked;
  };

  std::vector<Download> downloads_;
};

}  // namespace kvorum
