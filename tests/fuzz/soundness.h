#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <random>
#include <string>
#include <string_view>

namespace kvorum::fuzz {

// Describes how a parser mishandles `bytes`. Returns an empty string if the parser rejects them
// with a reason or parses them correctly. Crashes and hangs end the process instead.
using FaultFinder = std::string (*)(std::string_view bytes);

// Checks that a decoded value survives a round trip through `encode`.
template <typename Decode, typename Encode>
std::string RoundTripFault(std::string_view bytes, const Decode& decode, const Encode& encode) {
  const auto value = decode(bytes);
  if (!value.ok()) {
    return value.status().message().empty() ? "refused without a cause" : "";
  }
  const std::string written = encode(*value);
  const auto again = decode(written);
  if (!again.ok()) {
    return fmt::format("accepted, and refused once it is written again: {}",
                       again.status().ToString());
  }
  return *again == *value ? "" : "means something else once it is written again";
}

// Calls `visit` for each prefix of `good`, and for copies with one byte removed, changed or
// doubled.
template <typename Visit>
void ForEachDamage(std::string_view good, const Visit& visit) {
  std::minstd_rand random;
  for (size_t i = 0; i < good.size(); ++i) {
    const std::string before(good.substr(0, i));
    const std::string after(good.substr(i + 1));
    visit(before);
    visit(before + after);
    visit(before + static_cast<char>(good[i] ^ (1 << random() % 8)) + after);
    visit(before + good[i] + good[i] + after);
  }
}

// Calls `visit` for mixtures of random bytes and pieces of `good` in any order.
template <typename Visit>
void ForEachMixture(std::string_view good, const Visit& visit) {
  constexpr int kCount = 1000;
  constexpr size_t kLongestPiece = 24;
  std::minstd_rand random;
  for (int i = 0; i < kCount; ++i) {
    std::string mixture;
    for (auto pieces = random() % 8; pieces > 0; --pieces) {
      mixture += good.substr(random() % (good.size() + 1), random() % kLongestPiece);
      mixture += static_cast<char>(random() % 256);
    }
    visit(mixture);
  }
}

// Runs `finder` on `good`, on damaged copies and on mixtures. Returns the first fault and its
// input, or an empty string if there is none. The result is deterministic.
inline std::string FirstFault(FaultFinder finder, std::string_view good) {
  std::string first;
  const auto check = [&](std::string_view bytes) {
    const std::string fault = first.empty() ? finder(bytes) : "";
    if (!fault.empty()) {
      first = fault + ": ";
      for (const char c : bytes) {
        first += c >= ' ' && c <= '~' ? std::string(1, c)
                                      : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
      }
    }
  };
  check(good);
  ForEachDamage(good, check);
  ForEachMixture(good, check);
  return first;
}

}  // namespace kvorum::fuzz
