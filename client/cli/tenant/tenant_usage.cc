#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/json.h"
#include "client/cli/tenant/pages.h"
#include "client/cli/tenant/text.h"

namespace kvorum::client::cli {
namespace {

struct TenantUsageArgs {
  std::string name;
  std::string prefix;
  int limit = 10;
};

struct PrefixUsage {
  std::string name;
  int64_t bytes = 0;
  int64_t key_count = 0;
  int64_t largest_part = 0;  // the bytes of the largest prefix or key below it
};

// Finds the largest prefixes that end with a slash, and the largest keys. The keys arrive in order,
// so it holds only the prefixes of the last one.
class UsageCounter {
 public:
  explicit UsageCounter(const TenantUsageArgs& args)
      : limit_(static_cast<size_t>(args.limit)), open_{{.name = args.prefix}} {}

  void Add(const std::string& key, int64_t bytes) {
    constexpr size_t kMaxDepth = 16;
    while (!key.starts_with(open_.back().name)) {
      Close();
    }
    for (size_t slash = key.find('/', open_.back().name.size());
         slash != std::string::npos && open_.size() <= kMaxDepth;
         slash = key.find('/', slash + 1)) {
      open_.push_back({.name = key.substr(0, slash + 1)});
    }
    const PrefixUsage single{.name = key, .bytes = bytes, .key_count = 1};
    AddToParent(single);
    Rank(single, keys_);
  }

  // Returns the sums of all keys. Call it once, last.
  PrefixUsage Finish() {
    while (open_.size() > 1) {
      Close();
    }
    return open_.back();
  }

  const std::vector<PrefixUsage>& prefixes() const { return prefixes_; }
  const std::vector<PrefixUsage>& keys() const { return keys_; }

 private:
  // A prefix that consists almost entirely of one part would only repeat that part's row.
  void Close() {
    const PrefixUsage closed = std::move(open_.back());
    open_.pop_back();
    AddToParent(closed);
    if (closed.largest_part < closed.bytes - closed.bytes / 20) {
      Rank(closed, prefixes_);
    }
  }

  void AddToParent(const PrefixUsage& part) {
    PrefixUsage& parent = open_.back();
    parent.bytes += part.bytes;
    parent.key_count += part.key_count;
    parent.largest_part = std::max(parent.largest_part, part.bytes);
  }

  void Rank(const PrefixUsage& item, std::vector<PrefixUsage>& largest) const {
    largest.insert(
        std::ranges::upper_bound(largest, item.bytes, std::greater(), &PrefixUsage::bytes), item);
    if (largest.size() > limit_) {
      largest.pop_back();
    }
  }

  const size_t limit_;
  std::vector<PrefixUsage> open_;  // each is a prefix of the next
  std::vector<PrefixUsage> prefixes_;
  std::vector<PrefixUsage> keys_;
};

Json UsageRowsJson(const std::vector<PrefixUsage>& rows) {
  Json list = Json::array();
  for (const PrefixUsage& row : rows) {
    list.push_back({{"name", row.name}, {"bytes", row.bytes}, {"key_count", row.key_count}});
  }
  return list;
}

void PrintUsageRows(std::ostream& out, const std::string& heading,
                    const std::vector<PrefixUsage>& rows, int64_t total_bytes) {
  if (rows.empty()) {
    return;
  }
  Table table({">SIZE", ">SHARE", ">KEYS", heading});
  for (const PrefixUsage& row : rows) {
    table.Add({TenantSizeText(row.bytes), fmt::format("{}%", 100 * row.bytes / total_bytes),
               CountText(row.key_count), row.name});
  }
  out << "\n";
  table.Print(out);
}

ExitCode RunTenantUsage(const CommandContext& context, const TenantUsageArgs& args) {
  v1::ReadTenantRequest request;
  request.set_name(args.name);
  request.set_prefix(args.prefix);
  request.set_content(v1::ReadTenantRequest::CONTENT_SIZES);
  UsageCounter counter(args);
  const auto last = ReadTenantPages(context, request, [&counter](v1::ReadTenantResponse& page) {
    for (const v1::ReadTenantResponse::Size& size : page.sizes()) {
      counter.Add(size.key(), size.bytes());
    }
  });
  if (!last.ok()) {
    return context.Fail(last.error());
  }
  const PrefixUsage total = counter.Finish();
  if (context.json()) {
    context.out << JsonLine({{"tenant", args.name},
                             {"revision", std::to_string(last->revision())},
                             {"bytes", total.bytes},
                             {"key_count", total.key_count},
                             {"prefixes", UsageRowsJson(counter.prefixes())},
                             {"keys", UsageRowsJson(counter.keys())}});
    return ExitCode::kOk;
  }
  context.out << Format("{} in {} at revision {}\n", TenantSizeText(total.bytes),
                        TenantCountText(total.key_count, "key"), last->revision());
  PrintUsageRows(context.out, "PREFIX", counter.prefixes(), total.bytes);
  PrintUsageRows(context.out, "KEY", counter.keys(), total.bytes);
  return ExitCode::kOk;
}

}  // namespace

void AddTenantUsageCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<TenantUsageArgs>();
  CLI::App& command = *AddVerb(*app.get_subcommand("tenant"), context, "usage",
                               "Show a tenant's largest prefixes and keys", RunTenantUsage, args);
  command.add_option("NAME", args->name, "Specify the tenant's name")->required();
  command.add_option("--prefix", args->prefix, "Count only the keys with this prefix");
  command.add_option("--limit", args->limit, "Show at most this many prefixes and keys")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
}

}  // namespace kvorum::client::cli
