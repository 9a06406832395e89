#include "server/admin/tenant_lists.h"

#include <string>
#include <utility>
#include <vector>

#include "server/admin/list_page.h"
#include "server/admin/url_query.h"
#include "server/base/status_macros.h"
#include "server/commands/entries/entry_limits.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum {
namespace {

constexpr size_t kTenantsOnFirstPage = 10;

JsonObject TenantJson(const tenants::Tenant& tenant) {
  const v1::TenantRecord& settings = *tenant.settings;
  const tenants::Keyspace& keyspace = tenant.keyspace;
  // Revisions are strings, because JavaScript's numbers have only 53 bits.
  return JsonObject()
      .String("name", settings.name())
      .String("state", v1::TenantState_Name(settings.state()))
      .String("revision", std::to_string(keyspace.revision().value()))
      .Number("keyCount", static_cast<int64_t>(keyspace.keys().size()))
      .Number("sizeBytes", keyspace.bytes())
      .Number("maxSizeBytes", settings.max_bytes())
      .Number("historyBytes", keyspace.history_bytes())
      .Number("maxHistoryBytes", settings.max_history_bytes())
      .Number("leaseCount", static_cast<int64_t>(keyspace.leases().size()))
      .Number("maxLeaseCount", settings.max_leases());
}

ListPage CollectTenants(const TenantsImage& image, std::string_view from,
                        const InventoryLimits& limits) {
  ListPage page(limits);
  for (auto it = image.by_name.lower_bound(from); it != image.by_name.end(); ++it) {
    if (!page.Offer(
            true, [&] { return TenantJson(*image.Find(it->value)); }, [&] { return it->key; })) {
      break;
    }
  }
  return page;
}

}  // namespace

Inventory::Result ListTenantsPage(const MetadataImage& image, std::string_view query,
                                  const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters, UrlQuery::Parse(query, {"from"}));
  return CollectTenants(image.tenants(), parameters.Text("from"), limits).ToJson("tenants");
}

Inventory::Result DescribeTenantPage(const MetadataImage& image, std::string_view query) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters, UrlQuery::Parse(query, {"name"}));
  const tenants::Tenant* tenant = image.tenants().FindByName(parameters.Text("name"));
  if (tenant == nullptr) {
    return absl::NotFoundError("There is no such tenant.");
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
  return TenantJson(*tenant)
      .String("compactedRevision", compacted > 0 ? std::to_string(compacted) : "")
      .Objects("bindings", bindings);
}

JsonObject AddStoreSummary(JsonObject json, const MetadataImage& image, InventoryAccess access) {
  const auto store = DescribeStore(image);
  json.Number("entryCount", store.entry_count())
      .Number("maxEntryCount", store.max_entry_count())
      .Number("sizeBytes", store.size_bytes())
      .Number("maxSizeBytes", store.max_size_bytes())
      .Number("sessionCount", static_cast<int64_t>(image.sessions().sessions.size()))
      .Number("tenantCount", static_cast<int64_t>(image.tenants().by_name.size()));
  if (access != InventoryAccess::kFull) {
    return json;
  }
  return CollectTenants(image.tenants(), "", {.page_size = kTenantsOnFirstPage})
      .ToJson("tenants", std::move(json));
}

}  // namespace kvorum
