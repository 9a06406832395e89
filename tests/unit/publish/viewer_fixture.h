#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/access.h"
#include "tests/unit/publish/publisher_fixture.h"

namespace kvorum::publish {

inline constexpr auto kEntry = v1::ACL_RESOURCE_TYPE_ENTRY;

// A sink that records the updates it receives.
class Viewer : public SubscriberSink {
 public:
  void Deliver(const Delivery& delivery) override {
    EXPECT_FALSE(outstanding || closed.has_value());
    outstanding = true;
    const v1::SubscribeResponse response = Decode(delivery);
    for (const v1::MetadataUpdate& update : response.updates()) {
      hello = update.has_hello() ? update.hello() : hello;
      is_sent_away |= update.has_go_away();
      is_reset |= update.has_reset();
      for (const auto* records : {&update.snapshot_chunk().records(), &update.commit().records()}) {
        for (const v1::MetadataRecord& record : *records) {
          kinds.emplace(KindOf(record));
          entries += record.has_entry() ? 1 : 0;
          last_key = record.has_entry() ? record.entry().key() : last_key;
        }
      }
    }
  }
  void Close(absl::Status status) override { closed = std::move(status); }

  v1::SubscribeRequest request;
  v1::Hello hello;
  std::set<std::string> kinds;
  std::string last_key;
  int entries = 0;
  bool outstanding = false;
  bool is_sent_away = false;
  bool is_reset = false;
  std::optional<absl::Status> closed;
};

class StreamRightsTest : public PublisherFixture {
 protected:
  StreamRightsTest() { config.access = {Authorization::kOn, &refusals}; }

  v1::MetadataRecord AclRecord(const v1::AclBinding& binding) {
    v1::MetadataRecord record;
    record.mutable_access_control_entry()->set_id(Uuid::FromRandom(random_).ToBytes());
    *record.mutable_access_control_entry()->mutable_binding() = binding;
    return record;
  }
  void PublishAcls(const std::vector<v1::AclBinding>& bindings) {
    std::vector<v1::MetadataRecord> records;
    for (const v1::AclBinding& binding : bindings) {
      records.push_back(AclRecord(binding));
    }
    Publish(history.AddRecords(records));
  }
  void PublishPut(const std::string& key) {
    Publish(history.AddRecords({PutRecord(key, "v", history.end().offset)}));
  }
  // Publishes one entity of each of several kinds, including a SCRAM credential.
  void PublishThings() {
    PublishControl();
    v1::MetadataRecord topic;
    topic.mutable_topic()->set_topic_id(std::string(16, 't'));
    topic.mutable_topic()->set_name("orders");
    v1::MetadataRecord key;
    key.mutable_user_scram_credential()->set_user("bob");
    key.mutable_user_scram_credential()->set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
    v1::MetadataRecord feature;
    feature.mutable_feature_level()->set_name("metadata.version");
    feature.mutable_feature_level()->set_level(4);
    Publish(history.AddRecords({feature, topic, key}));
    PublishPut("a");
  }

  SubscriptionId View(Viewer& viewer, const CallerPtr& caller) {
    const SubscriptionId id = publisher().Subscribe(now, viewer.request, viewer, caller);
    TakeAllOf(viewer, id);
    return id;
  }
  void TakeAllOf(Viewer& viewer, SubscriptionId id) {
    do {
      while (std::exchange(viewer.outstanding, false)) {
        publisher().OnReady(now, id);
      }
    } while (log.AnswerNext() || viewer.outstanding);
  }

  HeardRefusals refusals;

 private:
  Random random_{3};
};

}  // namespace kvorum::publish
