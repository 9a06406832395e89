#include "server/metadata/changed_entities.h"

#include <optional>

#include "server/base/overloaded.h"
#include "server/base/uuid.h"
#include "server/metadata/common/record_visit.h"

namespace kvorum {

void AddChangedEntities(const v1::MetadataRecord& record, const MetadataImage& before,
                        std::vector<EntityId>& entities) {
  const auto add = [&entities](EntityId entity) { entities.push_back(entity); };
  const Overloaded visit{
      [&]<typename Record>([[maybe_unused]] const Record& inner) {
        if constexpr (!TenantData<Record>) {
          add(EntityOf(inner));
        }
      },
      [](const v1::NoOpRecord&) {},
      [](const v1::CompletedRequestRecord&) {},
      [](const v1::ExpireRequestsRecord&) {},
      [](const v1::WriteReasonRecord&) {},
      [&](const v1::TopicRecord& inner) {
        add(EntityOf(inner));
        add(TopicNameEntity(inner.name()));
      },
      [&](const v1::RemoveTopicRecord& inner) {
        add(EntityOf(inner));
        add(TopicNameEntity(inner.name()));
        add(ConfigsEntity(v1::CONFIG_RESOURCE_TYPE_TOPIC, inner.name()));
      },
      [&](const v1::RemoveAccessControlEntryRecord& inner) {
        // One that the same commit makes and removes is known by the record that makes it.
        const std::optional<Uuid> id = Uuid::FromBytes(inner.id());
        const auto* found = id.has_value() ? before.acls().by_id.Find(*id) : nullptr;
        if (found != nullptr) {
          add(EntityOf(**found));
        }
      },
  };
  VisitRecord(record, visit);
}

}  // namespace kvorum
