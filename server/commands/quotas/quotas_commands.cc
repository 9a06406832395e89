#include "server/commands/quotas/quotas_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/item_status.h"
#include "server/commands/common/paging.h"
#include "server/commands/quotas/quota_address.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

using QuotaOperation = v1::AlterClientQuotasRequest::Operation;

// Types of brokers' own, which keep the limits in them.
constexpr double kMaxInt = INT32_MAX;
constexpr double kMaxLong = 9223372036854775808.0;  // what 2^63 - 1 is as a double

// Two names of this length still fit into a page token.
constexpr size_t kMaxKafkaQuotaNameBytes = 500;

struct QuotaKeyInfo {
  std::string_view name;
  bool is_for_ip = false;  // else for users and client ids
  double max_whole = 0;    // 0: need not be whole
};

constexpr std::array kQuotaKeys = {
    QuotaKeyInfo{"connection_creation_rate", true, kMaxInt},
    QuotaKeyInfo{"consumer_byte_rate", false, kMaxLong},
    QuotaKeyInfo{"controller_mutation_rate"},
    QuotaKeyInfo{"producer_byte_rate", false, kMaxLong},
    QuotaKeyInfo{"request_percentage"},
};

std::string TypeName(v1::QuotaEntityType type) {
  switch (type) {
    case v1::QUOTA_ENTITY_TYPE_USER:
      return "user";
    case v1::QUOTA_ENTITY_TYPE_CLIENT_ID:
      return "client-id";
    case v1::QUOTA_ENTITY_TYPE_IP:
      return "ip";
    default:
      return fmt::format("(unknown type {})", static_cast<int>(type));
  }
}

bool IsKnown(v1::QuotaEntityType type) {
  return v1::QuotaEntityType_IsValid(type) && type != v1::QUOTA_ENTITY_TYPE_UNSPECIFIED;
}

// Told from names, which brokers would never match. Some that are no address may be stored: they
// can be found and removed.
bool LooksLikeAddress(std::string_view text) {
  return text.find_first_of(".:") != std::string_view::npos &&
         std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F') ||
                  c == '.' || c == ':';
         });
}

absl::Status ValidateName(v1::QuotaEntityType type, std::string_view name, bool is_kafka) {
  const size_t max_bytes = is_kafka ? kMaxKafkaQuotaNameBytes : kMaxQuotaNameBytes;
  if (name.empty() || name.size() > max_bytes || !IsPrintableUtf8(name)) {
    return InvalidRequest(
        fmt::format("{} of {} bytes; give 1 to {} of printable UTF-8, or none for the "
                    "default",
                    TypeName(type), name.size(), max_bytes));
  }
  if (type == v1::QUOTA_ENTITY_TYPE_IP && !LooksLikeAddress(name) &&
      !IsQuotaAddress(name, is_kafka)) {
    return InvalidRequest(
        fmt::format("ip {} is not an address; use a numeric one", ShownText(name)));
  }
  return absl::OkStatus();
}

absl::Status ValidateEntity(const QuotaEntityParts& entity, bool is_kafka) {
  if (entity.empty()) {
    return InvalidRequest("the entity has no parts; name a user, a client-id, both, or an ip");
  }
  std::set<int> types;
  for (const v1::QuotaEntity& part : entity) {
    if (!IsKnown(part.type())) {
      return InvalidRequest(
          fmt::format("the entity has a part of type {}; use USER, CLIENT_ID or IP",
                      static_cast<int>(part.type())));
    }
    if (!types.insert(part.type()).second) {
      return InvalidRequest(
          fmt::format("the entity has two parts {}; give each once", TypeName(part.type())));
    }
    if (part.has_name()) {
      KVORUM_RETURN_IF_ERROR(ValidateName(part.type(), part.name(), is_kafka));
    }
  }
  if (types.contains(v1::QUOTA_ENTITY_TYPE_IP) && types.size() > 1) {
    return InvalidRequest("an entity with an ip has no other part; use two entities");
  }
  return absl::OkStatus();
}

absl::Status ValidateOperation(const v1::QuotaEntity& first, const QuotaOperation& operation,
                               bool is_kafka) {
  if (is_kafka && !operation.has_value()) {
    return absl::OkStatus();  // Kafka ignores the removal of an unknown key
  }
  const bool is_ip = first.type() == v1::QUOTA_ENTITY_TYPE_IP;
  const auto key = std::find_if(kQuotaKeys.begin(), kQuotaKeys.end(),
                                [&](const QuotaKeyInfo& k) { return k.name == operation.key(); });
  if (key == kQuotaKeys.end() || key->is_for_ip != is_ip) {
    std::string known;
    for (const QuotaKeyInfo& info : kQuotaKeys) {
      if (info.is_for_ip == is_ip) {
        known += fmt::format("{}{}", known.empty() ? "" : ", ", info.name);
      }
    }
    return InvalidRequest(fmt::format("quota key {} is not known for this kind of entity; use {}",
                                      ShownText(operation.key()), known));
  }
  if (!operation.has_value()) {
    return absl::OkStatus();
  }
  if (is_ip && first.has_name() && !IsQuotaAddress(first.name(), is_kafka)) {
    return InvalidRequest(
        fmt::format("ip {} is not an address; use a numeric one", ShownText(first.name())));
  }
  const double value = operation.value();
  if (!std::isfinite(value) || value <= 0) {
    return InvalidRequest(fmt::format("{} cannot be {}; use a number above 0", key->name, value));
  }
  if (key->max_whole > 0 && (value != std::floor(value) || value > key->max_whole)) {
    return InvalidRequest(fmt::format("{} cannot be {}; use a whole number up to {:.0f}", key->name,
                                      value, key->max_whole));
  }
  return absl::OkStatus();
}

QuotaEntityParts ByType(const QuotaEntityParts& entity) {
  std::map<int, const v1::QuotaEntity*> parts;
  for (const v1::QuotaEntity& part : entity) {
    parts[part.type()] = &part;
  }
  QuotaEntityParts sorted;
  for (const auto& [type, part] : parts) {
    *sorted.Add() = *part;
  }
  return sorted;
}

absl::StatusOr<std::vector<v1::MetadataRecord>> PlanEntity(
    const QuotasImage& image, const v1::AlterClientQuotasRequest::Item& item, bool is_kafka) {
  KVORUM_RETURN_IF_ERROR(ValidateEntity(item.entity(), is_kafka));
  if (item.operations().empty() && !is_kafka) {
    return InvalidRequest("the entity has no operations; give at least one");
  }
  const QuotaEntityParts entity = ByType(item.entity());
  const ClientQuota* current = image.Find(QuotaEntityKey(entity));
  std::vector<v1::MetadataRecord> records;
  std::set<std::string_view> seen;
  for (const QuotaOperation& operation : item.operations()) {
    KVORUM_RETURN_IF_ERROR(ValidateOperation(entity[0], operation, is_kafka));
    if (!seen.insert(operation.key()).second) {
      return InvalidRequest(fmt::format("quota key {} is named more than once; name it once",
                                        ShownText(operation.key())));
    }
    const auto* limits = current == nullptr ? nullptr : &current->limits;
    const auto found = limits == nullptr ? std::map<std::string, double>::const_iterator()
                                         : limits->find(operation.key());
    const bool is_set = limits != nullptr && found != limits->end();
    if (operation.has_value() && (!is_set || found->second != operation.value())) {
      v1::ClientQuotaRecord& record = *records.emplace_back().mutable_client_quota();
      *record.mutable_entity() = entity;
      record.set_key(operation.key());
      record.set_value(operation.value());
    } else if (!operation.has_value() && is_set) {
      v1::RemoveClientQuotaRecord& record = *records.emplace_back().mutable_remove_client_quota();
      *record.mutable_entity() = entity;
      record.set_key(operation.key());
    }
  }
  return records;
}

absl::Status ValidateFilters(const v1::DescribeClientQuotasRequest& request, bool is_kafka) {
  if (request.filters_size() > kMaxQuotaFilters) {
    return InvalidRequest(fmt::format("{} filters; the limit is {}, one for each type",
                                      request.filters_size(), kMaxQuotaFilters));
  }
  std::set<int> types;
  for (const v1::QuotaFilter& filter : request.filters()) {
    if (!IsKnown(filter.type())) {
      return InvalidRequest(fmt::format("a filter is of type {}; use USER, CLIENT_ID or IP",
                                        static_cast<int>(filter.type())));
    }
    if (!types.insert(filter.type()).second) {
      return InvalidRequest(
          fmt::format("two filters are for {}; give one", TypeName(filter.type())));
    }
    const bool is_said =
        filter.match_case() == v1::QuotaFilter::kName || filter.is_default() || filter.any();
    if (!is_said) {
      return InvalidRequest(fmt::format("the filter for {} is empty; set name, is_default or any",
                                        TypeName(filter.type())));
    }
    if (filter.match_case() == v1::QuotaFilter::kName) {
      KVORUM_RETURN_IF_ERROR(ValidateName(filter.type(), filter.name(), is_kafka));
    }
  }
  return absl::OkStatus();
}

bool Matches(const v1::DescribeClientQuotasRequest& request, const QuotaEntityParts& entity) {
  for (const v1::QuotaFilter& filter : request.filters()) {
    const auto part = std::find_if(entity.begin(), entity.end(), [&](const v1::QuotaEntity& p) {
      return p.type() == filter.type();
    });
    if (part == entity.end()) {
      return false;
    }
    if (filter.match_case() == v1::QuotaFilter::kName
            ? !part->has_name() || part->name() != filter.name()
            : filter.is_default() && part->has_name()) {
      return false;
    }
  }
  return !request.strict() || entity.size() == request.filters_size();
}

}  // namespace

absl::StatusOr<CommandResult<v1::AlterClientQuotasResponse>> Execute(
    const CommandContext& context, const v1::AlterClientQuotasRequest& request) {
  KVORUM_RETURN_IF_ERROR(
      CheckItemCount("entities", request.entities_size(), kMaxQuotaEntitiesPerRequest));
  const bool is_kafka = context.image.kafka().is_enabled();
  std::map<std::string, int> times;
  for (const v1::AlterClientQuotasRequest::Item& item : request.entities()) {
    if (ValidateEntity(item.entity(), is_kafka).ok()) {
      ++times[QuotaEntityKey(item.entity())];
    }
  }
  CommandResult<v1::AlterClientQuotasResponse> result;
  size_t count = context.image.quotas().quotas.size();
  for (const v1::AlterClientQuotasRequest::Item& item : request.entities()) {
    v1::AlterClientQuotasResponse::Result& item_result = *result.response.add_results();
    *item_result.mutable_entity() = item.entity();
    absl::StatusOr<std::vector<v1::MetadataRecord>> records =
        PlanEntity(context.image.quotas(), item, is_kafka);
    if (records.ok() && times[QuotaEntityKey(item.entity())] > 1) {
      records = InvalidRequest("the entity is named more than once in the request; name it once");
    }
    const bool is_new = records.ok() && !records->empty() &&
                        context.image.quotas().Find(QuotaEntityKey(item.entity())) == nullptr;
    if (is_new && count >= context.limits.max_quota_entities) {
      records = MakeError(ErrorReason::LIMIT_EXCEEDED,
                          fmt::format("{} entities have quotas, the limit of the cluster; remove "
                                      "some first",
                                      context.limits.max_quota_entities));
    }
    if (records.ok()) {
      count += is_new ? 1 : 0;
      std::move(records->begin(), records->end(), std::back_inserter(result.records));
    }
    *item_result.mutable_status() = ToItemStatus(records.status());
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  return result;
}

absl::StatusOr<v1::DescribeClientQuotasResponse> Query(
    const QueryContext& context, const v1::DescribeClientQuotasRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateFilters(request, context.image.kafka().is_enabled()));
  std::string scope = request.strict() ? "quotas/strict" : "quotas";
  for (const v1::QuotaFilter& filter : request.filters()) {
    scope += fmt::format("/{:016x}", Hash64(filter.SerializeAsString()));
  }
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), std::move(scope)));
  const auto& quotas = context.image.quotas().quotas;
  auto next =
      page.after().empty() ? quotas.begin() : quotas.upper_bound(std::string_view(page.after()));
  v1::DescribeClientQuotasResponse response;
  std::string_view last;
  for (; next != quotas.end(); ++next) {
    if (!Matches(request, next->value->entity)) {
      continue;
    }
    v1::DescribeClientQuotasResponse::Quota quota;
    *quota.mutable_entity() = next->value->entity;
    for (const auto& [key, value] : next->value->limits) {
      v1::DescribeClientQuotasResponse::Value& limit = *quota.add_values();
      limit.set_key(key);
      limit.set_value(value);
    }
    if (!page.Admit(quota.ByteSizeLong())) {
      *response.mutable_page() = page.Continue(last);
      break;
    }
    last = next->key;
    *response.add_quotas() = std::move(quota);
  }
  return response;
}

bool MayGrow(const v1::AlterClientQuotasRequest& request, const MetadataImage&) {
  return std::any_of(request.entities().begin(), request.entities().end(), [](const auto& item) {
    return std::any_of(item.operations().begin(), item.operations().end(),
                       [](const auto& change) { return change.has_value(); });
  });
}

}  // namespace kvorum
