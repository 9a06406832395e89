#include "server/node/pinned_pages.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <tuple>
#include <utility>

#include "server/base/crc32c.h"
#include "server/base/errors.h"

namespace kvorum {
namespace {

constexpr size_t kDigits = 16;
constexpr size_t kPrefix = 2 * kDigits;    // offset, tag
constexpr size_t kMaxOwnersPerImage = 16;  // bounds the cost of an eviction

// Returns an estimate of the memory of the domains that can be large.
int64_t BytesOf(const MetadataImage& image) {
  constexpr int64_t kBytesPerEntity = 256;
  const size_t others = image.topics().partition_count + image.sessions().sessions.size() +
                        image.acls().by_id.size() + image.requests().count;
  return image.entries().total.bytes + static_cast<int64_t>(image.requests().bytes) +
         kBytesPerEntity * (image.entries().total.count + static_cast<int64_t>(others));
}

}  // namespace

// A checksum, not a secret, as that of the list's own token.
std::string PinnedPages::TagOf(Offset offset, const std::string& token) const {
  return fmt::format("{:016x}", Hash64(token, Hash64(fmt::format("{}/{}", generation_, offset))));
}

absl::StatusOr<std::shared_ptr<const MetadataImage>> PinnedPages::Open(
    TimePoint now, const std::shared_ptr<const MetadataImage>& current, std::string& token) {
  uint64_t value = 0;
  const bool is_long_enough = token.size() > kPrefix;
  const char* const end = token.data() + (is_long_enough ? kDigits : 0);
  const auto [last, error] = std::from_chars(token.data(), end, value, /*base=*/16);
  const Offset offset(static_cast<int64_t>(value & INT64_MAX));
  const std::string inner = is_long_enough ? token.substr(kPrefix) : "";
  if (!is_long_enough || error != std::errc() || last != end ||
      token.compare(kDigits, kDigits, TagOf(offset, inner)) != 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("page_token of {} bytes does not belong to this list; pass the "
                                 "next_page_token of the previous page with the same filters",
                                 token.size()));
  }
  token = inner;
  if (const auto it = images_.find(offset); it != images_.end()) {
    it->second.last_page = now;
    return it->second.image;
  }
  if (current->provenance().end_offset == offset) {
    return current;  // another node gave the token, and nothing has happened since
  }
  return MakeError(
      ErrorReason::PAGE_TOKEN_EXPIRED,
      fmt::format("the first page used the metadata at offset {}, which is not available on this "
                  "node; the node that served it keeps up to {} versions while they fit into its "
                  "memory limit, each for {} s after its last page; restart the list",
                  offset, limits_.max_images,
                  std::chrono::duration_cast<std::chrono::seconds>(limits_.max_age).count()));
}

std::string PinnedPages::Pin(TimePoint now, std::shared_ptr<const MetadataImage> image,
                             const std::string& token, BudgetOwner owner, PageFacts page) {
  const Offset offset = image->provenance().end_offset;
  if (!images_.contains(offset) && images_.size() >= limits_.max_images) {
    EvictOne();
  }
  Pinned& pinned = images_[offset];
  pinned.image = WithoutTenants(std::move(image));
  pinned.last_page = now;
  pinned.open_lists += page.is_first || pinned.open_lists == 0 ? 1 : 0;
  pinned.was_continued = pinned.was_continued || !page.is_first;
  pinned.largest_page = std::max(pinned.largest_page, page.size);
  if (pinned.owners.size() < kMaxOwnersPerImage) {
    pinned.owners.emplace(owner.name);
  }
  if (!pinned.lease) {
    pinned.gauge = current_;  // a new image is always the current one
    pinned.lease = *budget_.Acquire(owner, {});
    pinned.lease.Resize({.count = 1});
  }
  return fmt::format("{:016x}{}{}", offset.value(), TagOf(offset, token), token);
}

void PinnedPages::Finish(Offset offset) {
  if (const auto it = images_.find(offset); it != images_.end() && --it->second.open_lists == 0) {
    images_.erase(it);
  }
}

void PinnedPages::EvictOne() {
  std::map<std::string_view, size_t> held;
  for (const auto& [offset, pinned] : images_) {
    for (const std::string& owner : pinned.owners) {
      ++held[owner];
    }
  }
  // A shared image is as safe as the images of its smallest owner.
  const auto rank = [&held](const Pinned& pinned) {
    size_t least = SIZE_MAX;
    for (const std::string& owner : pinned.owners) {
      least = std::min(least, held[owner]);
    }
    return std::tuple(SIZE_MAX - least, pinned.was_continued,
                      pinned.was_continued ? 0 : pinned.largest_page, pinned.last_page);
  };
  images_.erase(std::min_element(
      images_.begin(), images_.end(),
      [&rank](const auto& a, const auto& b) { return rank(a.second) < rank(b.second); }));
}

bool PinnedPages::ChargeImages() {
  int64_t total = 0;
  int64_t limit = std::max(limits_.max_bytes, current_.image_bytes);
  const Gauge* newer = &current_;
  for (auto at = images_.rbegin(); at != images_.rend(); ++at) {
    Pinned& pinned = at->second;
    // Bytes that were written and did not enlarge the store have replaced others.
    const Gauge& own = pinned.gauge;
    const int64_t replaced =
        (newer->applied_bytes - own.applied_bytes) - (newer->entry_bytes - own.entry_bytes);
    const int64_t bytes = std::clamp<int64_t>(replaced, 0, own.image_bytes);
    pinned.lease.Resize({.count = 1, .bytes = static_cast<size_t>(bytes)});
    total += bytes;
    limit = std::max(limit, own.image_bytes);
    newer = &own;
  }
  return total > limit;
}

void PinnedPages::OnApplied(TimePoint now, const MetadataImage& current, int64_t applied_bytes) {
  current_ = {applied_bytes, current.entries().total.bytes, BytesOf(current)};
  std::erase_if(images_,
                [&](const auto& item) { return now - item.second.last_page >= limits_.max_age; });
  while (ChargeImages()) {
    EvictOne();
  }
}

}  // namespace kvorum
