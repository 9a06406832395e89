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
                  "node; the node that served it keeps {} versions, each for {} s after its last "
                  "page; restart the list",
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
  pinned.image = std::move(image);
  pinned.last_page = now;
  pinned.open_lists += page.is_first || pinned.open_lists == 0 ? 1 : 0;
  pinned.was_continued = pinned.was_continued || !page.is_first;
  pinned.largest_page = std::max(pinned.largest_page, page.size);
  if (pinned.owners.size() < kMaxOwnersPerImage) {
    pinned.owners.emplace(owner.name);
  }
  if (!pinned.lease) {
    pinned.lease = *budget_.Acquire(owner, {});
    pinned.lease.Resize({.count = 1});
  }
  return fmt::format("{:016x}{}{}", offset.value(), TagOf(offset, token), token);
}

void PinnedPages::Finish(Offset offset) {
  if (const auto it = images_.find(offset); it != images_.end() && it->second.open_lists > 0) {
    --it->second.open_lists;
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
    return std::tuple(pinned.open_lists > 0, SIZE_MAX - least, pinned.was_continued,
                      pinned.was_continued ? 0 : pinned.largest_page, pinned.last_page);
  };
  images_.erase(std::min_element(
      images_.begin(), images_.end(),
      [&rank](const auto& a, const auto& b) { return rank(a.second) < rank(b.second); }));
}

void PinnedPages::Expire(TimePoint now) {
  std::erase_if(images_,
                [&](const auto& item) { return now - item.second.last_page >= limits_.max_age; });
}

}  // namespace kvorum
