#include "server/admin/tenant_lists.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/admin/list_page.h"
#include "server/admin/url_query.h"
#include "server/base/status_macros.h"
#include "server/commands/entries/entry_limits.h"
#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/tenant_url.h"

namespace kvorum {
namespace {

constexpr size_t kTenantsOnFirstPage = 5;

// The sums of one tenant's traffic on one or more controllers.
struct TenantLoad {
  double calls = 0;
  double received_bytes = 0;
  double sent_bytes = 0;
  double work = 0;
  int64_t watches = 0;
  int64_t connections = 0;

  void Add(const v1::TenantTraffic& traffic) {
    calls += traffic.total().calls();
    received_bytes += traffic.total().received_bytes();
    sent_bytes += traffic.total().sent_bytes();
    work += traffic.total().work();
    watches += traffic.watches();
    connections += traffic.connections();
  }
};

// Adds up the traffic of all controllers. It borrows the overview.
class TenantLoads {
 public:
  explicit TenantLoads(const v1::GetOverviewResponse& overview) {
    for (const v1::GetOverviewResponse::Controller& controller : overview.controllers()) {
      for (const v1::TenantTraffic& traffic : controller.traffic()) {
        by_name_[traffic.tenant()].Add(traffic);
        all_work_ += traffic.total().work();
      }
    }
  }

  TenantLoad Of(std::string_view name) const {
    const auto found = by_name_.find(name);
    return found == by_name_.end() ? TenantLoad() : found->second;
  }

  JsonObject ToJson(const TenantLoad& load) const {
    return JsonObject()
        .Real("callRate", load.calls)
        .Real("receivedRate", load.received_bytes)
        .Real("sentRate", load.sent_bytes)
        .Real("workShare", all_work_ > 0 ? load.work / all_work_ : 0)
        .Number("watchCount", load.watches)
        .Number("connectionCount", load.connections);
  }

 private:
  std::map<std::string_view, TenantLoad> by_name_;
  double all_work_ = 0;
};

// Supplies what a tenant's row shows beside its own data. It borrows the image and the overview.
struct TenantRows {
  TenantRows(const MetadataImage& metadata, const v1::GetOverviewResponse& overview,
             InventoryAccess access)
      : image(metadata.tenants()),
        loads(overview),
        status(metadata, overview),
        has_full_access(access == InventoryAccess::kFull) {}

  // Returns an empty string if the tenant uses the main port.
  std::string OwnUrlOf(const v1::TenantRecord& settings) const {
    return has_full_access && settings.port() > 0 ? tenants::FirstUrlOfTenant(image, settings) : "";
  }

  // Also says what a client without a password and without a certificate can do.
  StatusLabels StatusOf(const tenants::Tenant& tenant) const {
    StatusLabels labels = status.Of(tenant);
    const v1::TenantStrangerAccess access = tenants::StrangerAccessOf(*tenant.settings);
    if (has_full_access && access != v1::TENANT_STRANGER_ACCESS_NONE) {
      labels.push_back({.text = access == v1::TENANT_STRANGER_ACCESS_READ ? "strangers can read"
                                                                          : "strangers can write",
                        .level = StatusLabel::Level::kInfo});
    }
    return labels;
  }

  const TenantsImage& image;
  const TenantLoads loads;
  const RowStatus status;
  const bool has_full_access;
};

JsonObject TenantJson(const tenants::Tenant& tenant, const TenantRows& rows) {
  const v1::TenantRecord& settings = *tenant.settings;
  const tenants::Keyspace& keyspace = tenant.keyspace;
  // Revisions are strings, because JavaScript's numbers have only 53 bits.
  return rows.loads.ToJson(rows.loads.Of(settings.name()))
      .String("name", settings.name())
      .String("state", v1::TenantState_Name(settings.state()))
      .Objects("status", StatusJson(rows.StatusOf(tenant)))
      .String("ownUrl", rows.OwnUrlOf(settings))
      .String("revision", std::to_string(keyspace.revision().value()))
      .Number("keyCount", static_cast<int64_t>(keyspace.keys().size()))
      .Number("sizeBytes", keyspace.bytes())
      .Number("maxSizeBytes", settings.max_bytes())
      .Number("historyBytes", keyspace.history_bytes())
      .Number("maxHistoryBytes", settings.max_history_bytes())
      .Number("leaseCount", static_cast<int64_t>(keyspace.leases().size()))
      .Number("maxLeaseCount", settings.max_leases());
}

double TenantScore(const tenants::Tenant& tenant, const TenantLoad& load, std::string_view sort) {
  const auto bytes = static_cast<double>(tenant.keyspace.bytes());
  if (sort == "used") {
    return bytes / static_cast<double>(tenant.settings->max_bytes());
  }
  return sort == "size" ? bytes : load.work;
}

ListPage CollectTenants(const TenantRows& rows, const NameSearch& search, std::string_view sort,
                        std::string_view from, const InventoryLimits& limits) {
  ListPage page(limits, /*is_ranked=*/!sort.empty());
  const TenantsImage& image = rows.image;
  for (auto it = image.by_name.lower_bound(from); it != image.by_name.end(); ++it) {
    const tenants::Tenant& tenant = *image.Find(it->value);
    const bool matches = search.Matches(it->key) || search.Matches(rows.StatusOf(tenant)) ||
                         search.Matches(rows.OwnUrlOf(*tenant.settings));
    if (!page.Offer(
            matches, [&] { return TenantJson(tenant, rows); }, [&] { return it->key; },
            TenantScore(tenant, rows.loads.Of(it->key), sort))) {
      break;
    }
  }
  return page;
}

// Returns the controllers with an etcd listener, each with the tenant's traffic there.
std::vector<JsonObject> TenantMembersJson(const TenantsImage& image,
                                          const v1::TenantRecord& settings,
                                          const v1::GetOverviewResponse& overview,
                                          bool shows_urls) {
  const TenantLoads loads(overview);
  std::map<int32_t, TenantLoad> by_node;
  for (const v1::GetOverviewResponse::Controller& controller : overview.controllers()) {
    TenantLoad& load = by_node[controller.node_id()];
    for (const v1::TenantTraffic& traffic : controller.traffic()) {
      if (traffic.tenant() == settings.name()) {
        load.Add(traffic);
      }
    }
  }
  std::vector<JsonObject> members;
  for (const auto& [node_id, member] : image.members) {
    const bool answers = by_node.contains(node_id);
    members.push_back(
        loads.ToJson(by_node[node_id])
            .Number("nodeId", node_id)
            .Bool("answers", answers)
            .String("url", shows_urls ? member.UrlOfPort(std::max(settings.port(), 0)) : ""));
  }
  return members;
}

}  // namespace

Inventory::Result ListTenantsPage(const MetadataImage& image,
                                  const v1::GetOverviewResponse& overview, InventoryAccess access,
                                  std::string_view query, const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"search", "sort", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const std::string_view sort,
                          parameters.Choice("sort", {"used", "size", "work"}));
  return CollectTenants(TenantRows(image, overview, access), NameSearch(parameters.Text("search")),
                        sort, parameters.Text("from"), limits)
      .ToJson("tenants");
}

Inventory::Result DescribeTenantPage(const MetadataImage& image,
                                     const v1::GetOverviewResponse& overview,
                                     InventoryAccess access, std::string_view query) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters, UrlQuery::Parse(query, {"name"}));
  const tenants::Tenant* tenant = image.tenants().FindByName(parameters.Text("name"));
  if (tenant == nullptr) {
    return absl::NotFoundError("There is no such tenant.");
  }
  JsonObject json = TenantJson(*tenant, TenantRows(image, overview, access));
  json.Objects("members", TenantMembersJson(image.tenants(), *tenant->settings, overview,
                                            /*shows_urls=*/access == InventoryAccess::kFull));
  if (access != InventoryAccess::kFull) {
    return json;
  }
  std::vector<JsonObject> bindings;
  for (const v1::TenantBinding& binding : tenant->settings->bindings()) {
    bindings.push_back(JsonObject()
                           .String("principal", binding.principal())
                           .Bool("readOnly", binding.read_only())
                           .Bool("onlyRoles", binding.only_roles())
                           .Bool("hasPassword", binding.has_password()));
  }
  const int64_t compacted = tenant->keyspace.compacted().value();
  return json.String("compactedRevision", compacted > 0 ? std::to_string(compacted) : "")
      .Objects("bindings", bindings);
}

JsonObject AddStoreSummary(JsonObject json, const MetadataImage& image,
                           const v1::GetOverviewResponse& overview, InventoryAccess access) {
  const auto store = DescribeStore(image);
  json.Number("entryCount", store.entry_count())
      .Number("maxEntryCount", store.max_entry_count())
      .Number("sizeBytes", store.size_bytes())
      .Number("maxSizeBytes", store.max_size_bytes())
      .Number("sessionCount", static_cast<int64_t>(image.sessions().sessions.size()))
      .Number("tenantCount", static_cast<int64_t>(image.tenants().by_name.size()));
  std::vector<JsonObject> members;
  for (const auto& [node_id, member] : image.tenants().members) {
    members.push_back(JsonObject().String("url", member.url));
  }
  if (access == InventoryAccess::kFull) {
    json.Objects("etcdMembers", members);
  }
  const TenantRows rows(image, overview, access);
  const auto first = [&](std::string_view sort) {
    return CollectTenants(rows, NameSearch(""), sort, "", {.page_size = kTenantsOnFirstPage});
  };
  return first("work").ToJson("busiestTenants", first("used").ToJson("tenants", std::move(json)));
}

}  // namespace kvorum
