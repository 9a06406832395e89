#include "server/metadata/hide_secrets.h"

namespace kvorum {

void HideSecrets(v1::MetadataRecord& record) {
  if (record.has_user_scram_credential()) {
    record.mutable_user_scram_credential()->clear_salt();
    record.mutable_user_scram_credential()->clear_stored_key();
    record.mutable_user_scram_credential()->clear_server_key();
  } else if (record.has_config()) {
    record.mutable_config()->clear_secret();
  } else if (record.has_tenant()) {
    record.mutable_tenant()->clear_secret();
    for (v1::TenantBinding& binding : *record.mutable_tenant()->mutable_bindings()) {
      if (binding.has_password()) {
        binding.mutable_password()->Clear();
      }
    }
  } else if (record.has_tenant_revision()) {
    for (auto& operation : *record.mutable_tenant_revision()->mutable_operations()) {
      operation.clear_value();
    }
  } else if (record.has_tenant_content()) {
    for (v1::TenantKey& key : *record.mutable_tenant_content()->mutable_keys()) {
      key.clear_value();
    }
    for (auto& change : *record.mutable_tenant_content()->mutable_changes()) {
      change.mutable_before()->clear_value();
    }
  }
}

}  // namespace kvorum
