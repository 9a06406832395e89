#include "server/node/commit_search.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>

#include "kvorum/v1/control_record.pb.h"
#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/base/uuid.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/thing_change.h"

namespace kvorum {
namespace {

constexpr int kMaxChangesPerCommit = 100;
constexpr int kMaxThingKinds = 100;
// How many ids of one topic name fit into a page token.
constexpr size_t kMaxIdsInToken = 60;
// Leaders' clocks differ, so the search stops only at a commit that is too old by this margin.
constexpr int64_t kClockSlackMs = 10 * 60 * 1'000;

absl::Status InvalidFilter(std::string_view field, std::string_view why) {
  return MakeError(ErrorReason::INVALID_REQUEST, fmt::format("{}: {}", field, why));
}

absl::Status CheckFilters(const v1::ListCommitsRequest& request) {
  if (request.since_ms() < 0) {
    return InvalidFilter("since_ms", fmt::format("{} is negative", request.since_ms()));
  }
  if (request.kinds_size() > kMaxThingKinds) {
    return InvalidFilter("kinds",
                         fmt::format("{}, the limit is {}", request.kinds_size(), kMaxThingKinds));
  }
  for (const int kind : request.kinds()) {
    if (!v1::ThingKind_IsValid(kind) || kind == v1::THING_KIND_UNSPECIFIED) {
      return InvalidFilter("kinds", fmt::format("{} is not a valid kind", kind));
    }
  }
  if (request.has_thing() && request.thing().thing_case() == v1::Thing::THING_NOT_SET) {
    return InvalidFilter("thing", "it is empty; omit it to list all commits");
  }
  if (request.thing().has_acl_id() && !Uuid::Parse(request.thing().acl_id()).has_value()) {
    return InvalidFilter("thing.acl_id", "it is not a UUID; `kvorumctl acl list` shows the ids");
  }
  return absl::OkStatus();
}

// Returns a key that identifies the list to which a page belongs.
std::string ScopeOf(v1::ListCommitsRequest request) {
  request.clear_cluster_id();
  request.clear_options();
  request.clear_page();
  return fmt::format("commits/{:016x}", Hash64(request.SerializeAsString()));
}

bool IsConfigOf(const v1::ThingChange& change, v1::ConfigResourceType type,
                std::string_view resource) {
  return change.kind() == v1::THING_KIND_CONFIG && change.resource_type() == type &&
         change.name() == resource;
}

bool IsOfUser(const v1::ThingChange& change, const std::string& user) {
  const auto& entity = change.quota_entity();
  return (change.kind() == v1::THING_KIND_CREDENTIAL && change.name() == user) ||
         std::any_of(entity.begin(), entity.end(), [&](const v1::QuotaEntity& part) {
           return part.type() == v1::QUOTA_ENTITY_TYPE_USER && part.has_name() &&
                  part.name() == user;
         });
}

bool IsOf(const v1::ThingChange& change, const v1::Thing& thing) {
  const v1::ThingKind kind = change.kind();
  switch (thing.thing_case()) {
    case v1::Thing::kTopic:
      return IsConfigOf(change, v1::CONFIG_RESOURCE_TYPE_TOPIC, thing.topic()) ||
             ((kind == v1::THING_KIND_TOPIC || kind == v1::THING_KIND_PARTITION) &&
              change.name() == thing.topic());
    case v1::Thing::kBrokerId: {
      const std::string id = std::to_string(thing.broker_id());
      return IsConfigOf(change, v1::CONFIG_RESOURCE_TYPE_BROKER, id) ||
             (kind == v1::THING_KIND_BROKER && change.name() == id);
    }
    case v1::Thing::kEntry:
      return kind == v1::THING_KIND_ENTRY && change.name() == thing.entry().key() &&
             change.namespace_() == thing.entry().namespace_();
    case v1::Thing::kUser:
      return IsOfUser(change, thing.user());
    case v1::Thing::kGroup:
      return IsConfigOf(change, v1::CONFIG_RESOURCE_TYPE_GROUP, thing.group());
    case v1::Thing::kClientMetrics:
      return IsConfigOf(change, v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS, thing.client_metrics());
    case v1::Thing::kFeature:
      return kind == v1::THING_KIND_FEATURE && change.name() == thing.feature();
    case v1::Thing::kAclId:
      return kind == v1::THING_KIND_ACL &&
             Uuid::Parse(change.name()) == Uuid::Parse(thing.acl_id());
    case v1::Thing::THING_NOT_SET:
      break;
  }
  return true;
}

}  // namespace

absl::StatusOr<CommitSearch> CommitSearch::Begin(const v1::ListCommitsRequest& request,
                                                 std::shared_ptr<const MetadataImage> image) {
  KVORUM_RETURN_IF_ERROR(CheckFilters(request));
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), ScopeOf(request)));
  CommitSearch search(request, std::move(image), std::move(page));
  search.next_ = search.image_->provenance().end_offset;
  if (!search.page_.after().empty()) {
    KVORUM_RETURN_IF_ERROR(search.ReadToken());
  }
  return search;
}

// Returns the next offset and a slash, such as "812/", followed by the requested topic's ids.
std::string CommitSearch::TokenKey() const {
  std::string key = fmt::format("{}/", next_);
  if (!request_.thing().has_topic()) {
    return key;
  }
  const std::string& name = request_.thing().topic();
  size_t count = 0;
  if (const Topic* topic = image_->topics().Find(name)) {
    key += topic->id.ToBytes();
    ++count;
  }
  for (const auto& [id, known] : topic_names_) {
    if (known == name && image_->topics().Find(*Uuid::FromBytes(id)) == nullptr &&
        ++count <= kMaxIdsInToken) {
      key += id;
    }
  }
  return key;
}

absl::Status CommitSearch::ReadToken() {
  const std::string& key = page_.after();
  int64_t next = -1;
  const char* end = key.data() + key.size();
  const char* slash = std::from_chars(key.data(), end, next).ptr;
  const auto id_bytes = static_cast<size_t>(end - slash) - (slash == end ? 0 : 1);
  if (next < 0 || slash == end || *slash != '/' || id_bytes % Uuid::kBytes != 0) {
    return InvalidFilter("page.page_token", "it belongs to a different list");
  }
  for (const char* id = slash + 1; id != end; id += Uuid::kBytes) {
    topic_names_[std::string(id, Uuid::kBytes)] = request_.thing().topic();
  }
  next_ = std::min(next_, Offset(next));
  return absl::OkStatus();
}

std::string CommitSearch::NameOf(const std::string& topic_id) const {
  const std::optional<Uuid> id = Uuid::FromBytes(topic_id);
  if (const Topic* topic = id.has_value() ? image_->topics().Find(*id) : nullptr) {
    return *topic->name;
  }
  const auto known = topic_names_.find(topic_id);
  return known != topic_names_.end() ? known->second : id.value_or(Uuid()).ToString();
}

absl::Status CommitSearch::Look(const std::vector<RecordBatch>& batches) {
  for (auto batch = batches.rbegin(); batch != batches.rend() && !is_done(); ++batch) {
    KVORUM_RETURN_IF_ERROR(LookAt(*batch));
  }
  return absl::OkStatus();
}

absl::Status CommitSearch::LookAt(const RecordBatch& batch) {
  if (batch.append_time_ms < request_.since_ms() - kClockSlackMs) {
    is_over_ = true;
    return absl::OkStatus();
  }
  v1::CommitSummary commit;
  commit.set_epoch(batch.epoch.value());
  commit.set_offset(batch.base_offset.value());
  commit.set_append_time_ms(batch.append_time_ms);
  if (batch.is_control) {
    AddControlRecords(batch, commit);
  } else {
    KVORUM_RETURN_IF_ERROR(AddRecords(batch, commit));
  }
  const bool is_asked_for =
      commit.change_count() > 0 && batch.append_time_ms >= request_.since_ms() &&
      (request_.principal().empty() || request_.principal() == commit.principal());
  if (is_asked_for && !page_.Admit(commit.ByteSizeLong())) {
    is_full_ = true;
    return absl::OkStatus();
  }
  if (is_asked_for) {
    *response_.add_commits() = std::move(commit);
  }
  next_ = batch.base_offset;
  return absl::OkStatus();
}

absl::Status CommitSearch::AddRecords(const RecordBatch& batch, v1::CommitSummary& commit) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<v1::MetadataRecord> records,
                          DecodeRecords(*batch.payload));
  for (const v1::MetadataRecord& record : records) {
    if (record.has_topic()) {
      topic_names_[record.topic().topic_id()] = record.topic().name();
    } else if (record.has_remove_topic()) {
      topic_names_[record.remove_topic().topic_id()] = record.remove_topic().name();
    }
  }
  for (const v1::MetadataRecord& record : records) {
    if (record.has_write_reason()) {
      commit.set_principal(record.write_reason().principal());
      commit.set_address(record.write_reason().address());
      commit.set_reason(record.write_reason().reason());
    } else {
      AddChange(DescribeChange(record, [this](const std::string& id) { return NameOf(id); }),
                commit);
    }
  }
  return absl::OkStatus();
}

void CommitSearch::AddControlRecords(const RecordBatch& batch, v1::CommitSummary& commit) const {
  v1::ControlBatch control;
  KVORUM_CHECK(control.ParseFromString(*batch.payload), "control batch at {} cannot be read",
               batch.base_offset);
  for (const v1::ControlRecord& record : control.records()) {
    v1::ThingChange change;
    change.set_effect(v1::ThingChange::EFFECT_SET);
    if (record.has_leader_change()) {
      change.set_kind(v1::THING_KIND_LEADER);
      change.set_name(std::to_string(record.leader_change().leader_id()));
    } else {
      std::vector<int32_t> ids;
      for (const v1::Voter& voter : record.voters().voters()) {
        ids.push_back(voter.node_id());
      }
      change.set_kind(v1::THING_KIND_VOTERS);
      change.set_name(fmt::format("{}", fmt::join(ids, ",")));
    }
    AddChange(std::move(change), commit);
  }
}

void CommitSearch::AddChange(v1::ThingChange change, v1::CommitSummary& commit) const {
  const auto& kinds = request_.kinds();
  if (change.kind() == v1::THING_KIND_UNSPECIFIED || !IsOf(change, request_.thing()) ||
      (!kinds.empty() && std::find(kinds.begin(), kinds.end(), change.kind()) == kinds.end())) {
    return;
  }
  commit.set_change_count(commit.change_count() + 1);
  if (commit.changes_size() < kMaxChangesPerCommit) {
    *commit.add_changes() = std::move(change);
  }
}

v1::ListCommitsResponse CommitSearch::Finish(Offset log_start) {
  if (!is_over_ && next_ > log_start) {
    *response_.mutable_page() = page_.Continue(TokenKey());
  }
  response_.set_searched_from(next_.value());
  response_.set_log_start_offset(log_start.value());
  return std::move(response_);
}

}  // namespace kvorum
