#include "server/backup/tenant_extractor.h"

#include <fmt/format.h>

#include "server/backup/backup.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/record_codec.h"

namespace kvorum::backup {

absl::Status TenantExtractor::Add(std::string_view bytes) {
  return reader_.Add(bytes, [this](std::string_view part) { return AddPart(part); });
}

absl::Status TenantExtractor::AddPart(std::string_view part) {
  if (!std::exchange(has_head_, true)) {
    KVORUM_ASSIGN_OR_RETURN(tenant_.head, ReadHead(part));
    return absl::OkStatus();
  }
  return VisitRecords(part, [this](v1::MetadataRecord& record) { AddRecord(record); });
}

// A tenant that is being deleted can have the name of a live one.
void TenantExtractor::AddRecord(const v1::MetadataRecord& record) {
  if (record.has_tenant() && record.tenant().name() == name_ &&
      record.tenant().state() != v1::TENANT_STATE_DELETING) {
    tenant_.settings = record.tenant();
  } else if (record.has_tenant_content() &&
             record.tenant_content().tenant_id() == tenant_.settings.id()) {
    tenant_.content.push_back(record.tenant_content());
  }
}

absl::StatusOr<ExtractedTenant> TenantExtractor::Finish() {
  KVORUM_RETURN_IF_ERROR(reader_.Finish());
  if (tenant_.settings.id() == 0) {
    return MakeError(ErrorReason::RESOURCE_NOT_FOUND,
                     fmt::format("the backup has no tenant {}", name_));
  }
  if (tenant_.settings.state() != v1::TENANT_STATE_SERVING) {
    return InvalidRequest(fmt::format(
        "the backup was saved during an import into the tenant {}; use another backup", name_));
  }
  return std::move(tenant_);
}

}  // namespace kvorum::backup
