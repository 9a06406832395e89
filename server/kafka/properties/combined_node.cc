#include "server/kafka/properties/combined_node.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "client/common/text/value_parser.h"
#include "server/kafka/properties/property_values.h"

namespace kvorum::kafka {
namespace {

// The suggested id of a controller is this much above that of its combined node.
constexpr int64_t kControllerIdStep = 9000;

void AddListenerChanges(const Properties& properties, const std::vector<std::string>& names,
                        std::vector<std::string>& lines) {
  for (const std::string_view key : {"listeners", "advertised.listeners"}) {
    std::vector<std::string> items = SplitList(PropertyOr(properties, key));
    const size_t removed = std::erase_if(items, [&names](const std::string& item) {
      return std::any_of(names.begin(), names.end(), [&item](const std::string& name) {
        return IsSameWord(item.substr(0, item.find("://")), name);
      });
    });
    if (removed > 0) {
      lines.push_back(items.empty() ? fmt::format("In the broker's file, remove {}", key)
                                    : fmt::format("In the broker's file, set {}={}", key,
                                                  fmt::join(items, ",")));
    }
  }
}

}  // namespace

std::vector<std::string> CombinedNodeChanges(const Properties& properties) {
  const std::vector<std::string> names =
      SplitList(PropertyOr(properties, "controller.listener.names"));
  const std::string id = PropertyOr(properties, "node.id", PropertyOr(properties, "broker.id"));
  std::vector<std::string> lines = {"In the broker's file, set process.roles=broker"};
  AddListenerChanges(properties, names, lines);
  std::vector<std::string> servers;
  std::string advertised;
  for (const std::string& voter : SplitList(PropertyOr(properties, "controller.quorum.voters"))) {
    servers.push_back(voter.substr(voter.find('@') + 1));
    advertised = voter.starts_with(id + "@") ? servers.back() : advertised;
  }
  if (!servers.empty()) {
    lines.emplace_back("In the broker's file, remove controller.quorum.voters");
    lines.push_back(fmt::format("In the broker's file, set controller.quorum.bootstrap.servers={}",
                                fmt::join(servers, ",")));
  }
  const auto address = [&](std::string_view key) {
    return ListenerAddress(properties, key, names.empty() ? "" : names.front())
        .value_or(std::nullopt);
  };
  if (const std::optional<HostPort> own = address("advertised.listeners");
      own.has_value() && !own->is_wildcard()) {
    advertised = own->ToString();
  }
  const int64_t number = std::clamp<int64_t>(ParseWhole(id).value.value_or(0), 0, INT32_MAX);
  lines.push_back(
      fmt::format("In Kvorum's file, set node-id = {}", (number + kControllerIdStep) % INT32_MAX));
  if (const std::optional<HostPort> bound = address("listeners")) {
    lines.push_back(
        fmt::format("In Kvorum's file, set kafka-listener = \"{}\"", bound->ToString()));
  }
  if (!advertised.empty()) {
    lines.push_back(fmt::format("In Kvorum's file, set kafka-advertised = \"{}\"", advertised));
  }
  return lines;
}

}  // namespace kvorum::kafka
