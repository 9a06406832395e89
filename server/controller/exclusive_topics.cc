#include "server/controller/exclusive_topics.h"

#include <algorithm>

#include "server/base/mutants.h"
#include "server/metadata/restored_image.h"

namespace kvorum::controller {

void ExclusiveTopics::Start(TimePoint now) {
  started_ = now;
  expiries_ = {};
  for (const auto& [id, lease] : image().claims().leases) {
    Renew(now, *lease);
    KVORUM_MUTANT(LeaseNotRestarted, expiries_.Set(id, now));
  }
  MarkAllTopics();
}

void ExclusiveTopics::Renew(TimePoint now, const v1::LeaseRecord& lease) {
  expiries_.Set(BrokerEpoch(lease.broker_epoch()),
                now + std::chrono::milliseconds(lease.duration_ms()));
}

void ExclusiveTopics::MarkTopicsOf(const v1::LeaseRecord& lease) {
  for (const std::string& name : lease.topics()) {
    if (const Topic* topic = image().topics().Find(name); topic != nullptr && topic->is_exclusive) {
      marked_.insert(topic->id);
    }
  }
}

void ExclusiveTopics::MarkAllTopics() {
  brokers_hash_ = image().brokers().state_hash;
  removing_ = image().brokers().removing;
  for (const auto& [id, nothing] : image().topics().exclusive) {
    marked_.insert(id);
  }
}

void ExclusiveTopics::NoteDeclines(TimePoint now, const v1::ClaimPartitionsRequest& request) {
  for (const int64_t token : request.declined_tokens()) {
    if (const Claim* claim = image().claims().Find(BrokerEpoch(request.broker_epoch()), token)) {
      declines_.Note(now, BrokerId(request.broker_id()), {claim->topic_id, claim->partition});
      marked_.insert(claim->topic_id);
    }
  }
}

void ExclusiveTopics::BeforeAppend(TimePoint now, const std::vector<v1::MetadataRecord>& records) {
  for (const v1::MetadataRecord& record : records) {
    if (record.has_lease()) {
      Renew(now, record.lease());
      const v1::LeaseRecord* stored =
          image().claims().FindLease(BrokerEpoch(record.lease().broker_epoch()));
      const v1::LeaseRecord& before =
          stored == nullptr ? v1::LeaseRecord::default_instance() : *stored;
      if (!std::ranges::equal(before.topics(), record.lease().topics())) {
        MarkTopicsOf(before);
        MarkTopicsOf(record.lease());
      }
    } else if (record.has_remove_lease()) {
      expiries_.Remove(BrokerEpoch(record.remove_lease().broker_epoch()));
    } else if (record.topic().exclusive()) {
      marked_.insert(Uuid::FromBytes(record.topic().topic_id()).value());
    }
  }
}

bool ExclusiveTopics::HaveBrokersChanged() const {
  return !image().topics().exclusive.empty() &&
         (brokers_hash_ != image().brokers().state_hash || removing_ != image().brokers().removing);
}

// Metadata rule X4. The record is deleted when it is not needed, so that a downgrade is possible.
TimePoint ExclusiveTopics::GenerationDeadline() const {
  const std::optional<uint64_t> stored = image().claims().granting_generation;
  if (IsInUse() ? stored == generation_ : !stored.has_value()) {
    return kNever;
  }
  bool may_have_lost_leases =
      stored.has_value() ? stored != generation_ : WasRestored(image().provenance());
  KVORUM_MUTANT(LostLeasesIgnored, may_have_lost_leases = false);
  return may_have_lost_leases ? started_ + max_lease_ : started_;
}

TimePoint ExclusiveTopics::NextDeadline() const {
  return !marked_.empty() || HaveBrokersChanged()
             ? started_
             : std::min({expiries_.Next(), declines_.NextDeadline(), GenerationDeadline()});
}

void ExclusiveTopics::Update(Now now) {
  ExpireLeases(now);
  if (now.now >= GenerationDeadline()) {
    v1::MetadataRecord record;
    v1::ClaimGenerationRecord& granting = *record.mutable_claim_generation();
    if (IsInUse()) {
      granting.set_generation(generation_);
    }
    plan_.AppendBatch(now, {record});
  }
  if (declines_.Expire(now.now) || HaveBrokersChanged()) {
    MarkAllTopics();
  }
  AssignMarkedTopics(now);
}

void ExclusiveTopics::ExpireLeases(Now now) {
  while (const std::optional<BrokerEpoch> lease = expiries_.FirstDue(now.now)) {
    expiries_.Remove(*lease);
    MarkTopicsOf(*image().claims().FindLease(*lease));
    v1::MetadataRecord record;
    record.mutable_remove_lease()->set_broker_epoch(lease->value());
    plan_.AppendBatch(now, {record});
  }
}

void ExclusiveTopics::AssignMarkedTopics(Now now) {
  constexpr int32_t kPartitionsPerTurn = 10'000;
  for (int32_t examined = 0; !marked_.empty() && examined < kPartitionsPerTurn;) {
    const Uuid id = marked_.extract(marked_.begin()).value();
    if (const Topic* topic = image().topics().Find(id)) {
      examined += topic->partition_count();
      plan_.AppendIfAny(now, AssignOwners(*topic, {.image = image()}, declines_.Of(id)));
    }
  }
}

}  // namespace kvorum::controller
