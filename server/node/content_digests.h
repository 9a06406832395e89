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

// Makes digests (client/content_digest.h) of the image at hand, some records a turn, so that nobody
// waits for long behind one. Owned by Node; loop thread only.
class ContentDigests {
 public:
  using Done = std::function<void(const absl::StatusOr<ContentDigest>&)>;
  // `image`: tells the newest one.
  ContentDigests(NodeHost& host, std::function<std::shared_ptr<const MetadataImage>()> image)
      : host_(host), image_(std::move(image)) {}

  // Of what is applied when the one that is being made is done. All who wait share the next one.
  void Make(Done done);
  // The node stops: who waits for one is told so.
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
  std::vector<Done> next_;  // wait for the one after it
};

}  // namespace kvorum
