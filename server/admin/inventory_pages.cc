#include "server/admin/inventory_pages.h"

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/admin/client_lists.h"
#include "server/admin/inventory.h"
#include "server/admin/page.h"
#include "server/admin/tenant_lists.h"
#include "server/base/status_macros.h"
#include "server/config/listeners.h"
#include "server/runtime/await.h"

namespace kvorum {
namespace {

constexpr auto kImageTimeout = std::chrono::seconds(1);

struct InventorySource {
  std::shared_ptr<const MetadataImage> image;
  shards::NodeReports nodes = shards::NodeReports();  // empty on a standby
};

using InventoryMethod = Inventory::Result (Inventory::*)(std::string_view) const;
using ImageQuery = std::function<Inventory::Result(const InventorySource&, std::string_view)>;

absl::StatusOr<std::string> AnswerInventory(NodeRunner& runner, const ImageQuery& query,
                                            std::string_view parameters) {
  auto promise = std::make_shared<std::promise<InventorySource>>();
  std::future<InventorySource> future = promise->get_future();
  runner.Inspect([promise = std::move(promise)](Now, const Node& node) {
    const shards::NodeReports* reports = node.active_controller().shard_reports();
    promise->set_value(
        {node.committed_image(), reports == nullptr ? shards::NodeReports() : *reports});
  });
  const std::optional<InventorySource> source =
      Await(std::move(future), std::chrono::steady_clock::now() + kImageTimeout);
  if (!source.has_value() || source->image == nullptr) {
    return absl::UnavailableError("This controller is busy or stopping. Try again.");
  }
  KVORUM_ASSIGN_OR_RETURN(JsonObject json, query(*source, parameters));
  return json.Number("endOffset", source->image->provenance().end_offset.value()).ToString();
}

Inventory::Result RefuseClientList(const InventorySource& /*source*/, std::string_view /*query*/) {
  return absl::NotFoundError(
      "The web UI does not list clients when authorization is on, because it has no "
      "authentication. Use kvorumctl instead.");
}

// After a failure, the rows lack the leader's findings and the traffic.
v1::GetOverviewResponse OverviewOrEmpty(ClusterOverview& overview) {
  return overview.Get().value_or(v1::GetOverviewResponse());
}

}  // namespace

InventoryAccess InventoryAccessOf(const ServerConfig& config) {
  if (config.security.authorization != AuthorizationMode::kOn) {
    return InventoryAccess::kFull;
  }
  return config.http_page_owners ? InventoryAccess::kOwners : InventoryAccess::kRestricted;
}

void AddInventoryPages(NodeRunner& runner, ClusterOverview& overview, const ServerConfig& config,
                       HttpEndpoint::Pages& pages) {
  const InventoryAccess access = InventoryAccessOf(config);
  const auto serve = [&](const std::string& path, const ImageQuery& query) {
    pages[path] = JsonPage(NamesOf(config), [&runner, query](std::string_view parameters) {
      return AnswerInventory(runner, query, parameters);
    });
  };
  const auto add = [&](const std::string& path, InventoryMethod method) {
    serve(path, [&overview, access, method](const InventorySource& source, std::string_view query) {
      return (Inventory(*source.image, OverviewOrEmpty(overview), source.nodes, access).*
              method)(query);
    });
  };
  const auto serve_in_full = [&](const std::string& path, const ImageQuery& query) {
    serve(path, access == InventoryAccess::kFull ? query : ImageQuery(RefuseClientList));
  };
  const auto add_clients = [&](const std::string& path, auto page) {
    serve_in_full(path, [page](const InventorySource& source, std::string_view query) {
      return page(*source.image, query, InventoryLimits());
    });
  };
  add_clients("/api/sessions", ListSessionsPage);
  add_clients("/api/session", DescribeSessionPage);
  add_clients("/api/locks", ListLocksPage);
  add_clients("/api/lock", DescribeLockPage);
  add_clients("/api/namespaces", ListNamespacesPage);
  add_clients("/api/namespace", DescribeNamespacePage);
  serve_in_full("/api/subscribers", [&runner](const auto& /*source*/, auto query) {
    return ListSubscribersPage(runner.publisher(), query);
  });
  serve("/api/tenants", [&overview, access](const auto& source, auto query) {
    return ListTenantsPage(*source.image, OverviewOrEmpty(overview), access, query);
  });
  serve("/api/tenant", [&overview, access](const auto& source, auto query) {
    return DescribeTenantPage(*source.image, OverviewOrEmpty(overview), access, query);
  });
  serve("/api/counts", [&overview, access](const auto& source, auto query) -> Inventory::Result {
    const v1::GetOverviewResponse view = OverviewOrEmpty(overview);
    KVORUM_ASSIGN_OR_RETURN(JsonObject counts,
                            Inventory(*source.image, view, source.nodes, access).Counts(query));
    return AddStoreSummary(std::move(counts), *source.image, view, access);
  });
  add("/api/topics", &Inventory::ListTopics);
  add("/api/topic", &Inventory::DescribeTopic);
  add("/api/reassignments", &Inventory::ListReassignments);
  add("/api/brokers", &Inventory::ListBrokers);
  add("/api/broker", &Inventory::DescribeBroker);
}

}  // namespace kvorum
