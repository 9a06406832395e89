#include "server/node/content_digests.h"

#include <utility>

#include "client/content_digest.h"

namespace kvorum {
namespace {

constexpr int kRecordsPerTurn = 500;  // less than a millisecond

}  // namespace

void ContentDigests::Make(Done done) {
  next_.push_back(std::move(done));
  if (!making_.has_value()) {
    Begin();
  }
}

void ContentDigests::Begin() {
  const std::shared_ptr<const MetadataImage> image = image_();
  making_.emplace(Making{ImageCursor(image, Audience::kSubscribers),
                         {.of = image->provenance()},
                         std::exchange(next_, {})});
  host_.Post([this](Now) { Continue(); });
}

void ContentDigests::Continue() {
  if (!making_.has_value()) {
    return;  // the digest was cancelled
  }
  v1::MetadataRecord record;
  for (int i = 0; i < kRecordsPerTurn; ++i) {
    if (!making_->rest.Next(record)) {
      const Making made = *std::exchange(making_, std::nullopt);
      for (const Done& done : made.waiting) {
        done(made.digest);
      }
      if (!next_.empty() && !making_.has_value()) {
        Begin();
      }
      return;
    }
    making_->digest.value += client::DigestOf(record);
  }
  host_.Post([this](Now) { Continue(); });
}

void ContentDigests::FailWaiting(const absl::Status& status) {
  std::vector<Done> waiting = std::exchange(next_, {});
  if (making_.has_value()) {
    waiting.insert(waiting.end(), making_->waiting.begin(), making_->waiting.end());
    making_.reset();
  }
  for (const Done& done : waiting) {
    done(status);
  }
}

}  // namespace kvorum
