#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_image.h"
#include "server/node/ports.h"

namespace kvorum {

// A digest of the metadata at one position, as subscribers have it.
struct ContentDigest {
  Provenance of;
  uint64_t value = 0;
};

// Computes digests (client/content_digest.h) of the current image. It hashes a limited number of
// records in each turn, so that it does not block the loop. Owned by Node; loop thread only.
class ContentDigests {
 public:
  using Done = std::function<void(const absl::StatusOr<ContentDigest>&)>;
  // `image` returns the newest image.
  ContentDigests(NodeHost& host, std::function<std::shared_ptr<const MetadataImage>()> image)
      : host_(host), image_(std::move(image)) {}

  // Requests a digest. If one is in progress, all new requests share the next, which starts
  // afterwards.
  void Make(Done done);
  // Fails all pending requests with `status`. Called at shutdown.
  void FailWaiting(const absl::Status& status);

 private:
  struct Making {
    ImageCursor rest;
    ContentDigest digest;
    std::vector<Done> waiting;
  };

  void Begin();
  void Continue();

  NodeHost& host_;
  const std::function<std::shared_ptr<const MetadataImage>()> image_;
  std::optional<Making> making_;
  std::vector<Done> next_;  // requests that wait for the next digest
};

}  // namespace kvorum
