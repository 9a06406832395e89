// Tests the filters and pages of ListCommits, and that it reveals only names.
#include "server/node/commit_search.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/random.h"
#include "server/metadata/metadata_delta.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::SizeIs;

constexpr int64_t kBeginMs = 1'700'000'000'000;
constexpr int64_t kMinuteMs = 60'000;

// A standalone log with one commit per minute.
class CommitSearchTest : public testing::Test {
 protected:
  // Appends `records` as one commit, attributed to `principal` unless that is empty.
  void Write(std::vector<v1::MetadataRecord> records, const std::string& principal = "") {
    if (!principal.empty()) {
      records.emplace_back().mutable_write_reason()->set_principal(principal);
    }
    const auto count = static_cast<int32_t>(records.size());
    batches_.push_back(MakeBatch(end_, count, Epoch(1), /*is_control=*/false,
                                 kBeginMs + static_cast<int64_t>(batches_.size()) * kMinuteMs,
                                 std::make_shared<const std::string>(EncodeRecords(records)), 0));
    end_ += count;
  }
  static v1::MetadataRecord Entry(const std::string& key, const std::string& name_space = "") {
    v1::MetadataRecord record;
    record.mutable_entry()->set_key(key);
    record.mutable_entry()->set_namespace_(name_space);
    return record;
  }
  static v1::MetadataRecord Topic(char id, const std::string& name) {
    v1::MetadataRecord record;
    record.mutable_topic()->set_topic_id(std::string(16, id));
    record.mutable_topic()->set_name(name);
    return record;
  }
  static v1::MetadataRecord RemoveTopic(char id, const std::string& name) {
    v1::MetadataRecord record;
    record.mutable_remove_topic()->set_topic_id(std::string(16, id));
    record.mutable_remove_topic()->set_name(name);
    return record;
  }
  static v1::MetadataRecord PartitionChange(char id, int32_t index) {
    v1::MetadataRecord record;
    record.mutable_partition_change()->set_topic_id(std::string(16, id));
    record.mutable_partition_change()->set_partition_index(index);
    return record;
  }

  std::shared_ptr<const MetadataImage> Image() const {
    // The image is empty, as if its topics were deleted, because only its end offset matters.
    return MetadataDelta(*MetadataImage::Empty()).Apply({end_, Epoch(1), 0});
  }
  // Runs one call and feeds it the log batch by batch.
  absl::StatusOr<v1::ListCommitsResponse> Ask(const v1::ListCommitsRequest& request) const {
    absl::StatusOr<CommitSearch> search = CommitSearch::Begin(request, Image());
    if (!search.ok()) {
      return search.status();
    }
    for (auto batch = batches_.rbegin(); batch != batches_.rend() && !search->is_done(); ++batch) {
      if (batch->end_offset() <= search->next()) {
        EXPECT_TRUE(search->Look({*batch}).ok());
      }
    }
    return search->Finish(Offset(0));
  }
  // Reads all pages and returns "offset name,name" for each commit.
  std::vector<std::string> List(v1::ListCommitsRequest request) const {
    std::vector<std::string> commits;
    do {
      const auto page = Ask(request);
      EXPECT_TRUE(page.ok()) << page.status();
      if (!page.ok()) {
        break;
      }
      for (const v1::CommitSummary& commit : page->commits()) {
        std::string text = fmt::format("{}", commit.offset());
        for (const v1::ThingChange& change : commit.changes()) {
          text += " " + change.name();
        }
        commits.push_back(text);
      }
      request.mutable_page()->set_page_token(page->page().next_page_token());
    } while (!request.page().page_token().empty());
    return commits;
  }

  std::vector<RecordBatch> batches_;
  Offset end_{0};
};

TEST_F(CommitSearchTest, TellsWhoWroteWhatTheNewestFirst) {
  Write({Entry("a")}, "User:alice");
  Write({Entry("b"), Entry("c")});
  v1::MetadataRecord idle;
  idle.mutable_no_op();
  Write({idle});
  const auto page = Ask({});
  ASSERT_TRUE(page.ok()) << page.status();
  ASSERT_THAT(page->commits(), SizeIs(2)) << "a no-op is no news";
  EXPECT_EQ(page->commits(0).offset(), 2);
  EXPECT_EQ(page->commits(0).principal(), "");
  EXPECT_EQ(page->commits(0).change_count(), 2);
  EXPECT_EQ(page->commits(1).principal(), "User:alice");
  EXPECT_EQ(page->commits(1).append_time_ms(), kBeginMs);
  EXPECT_EQ(page->commits(1).changes(0).kind(), v1::THING_KIND_ENTRY);
  EXPECT_EQ(page->commits(1).changes(0).effect(), v1::ThingChange::EFFECT_SET);
  EXPECT_EQ(page->page().next_page_token(), "");
}

TEST_F(CommitSearchTest, FiltersByPrincipalKindAndTime) {
  Write({Entry("a")}, "User:alice");
  Write({Topic('t', "orders"), Entry("b")}, "User:bob");
  Write({Entry("c")}, "User:alice");
  v1::ListCommitsRequest request;
  request.set_principal("User:alice");
  EXPECT_THAT(List(request), ElementsAre("5 c", "0 a"));
  request.set_since_ms(kBeginMs + kMinuteMs);
  EXPECT_THAT(List(request), ElementsAre("5 c"));
  request.Clear();
  request.add_kinds(v1::THING_KIND_TOPIC);
  EXPECT_THAT(List(request), ElementsAre("2 orders"));
}

TEST_F(CommitSearchTest, GoesOnWhereAPageEndsAndOnlyInTheSameList) {
  std::vector<std::string> expected;
  for (int i = 0; i < 25; ++i) {
    Write({Entry(fmt::format("k{}", i))});
    expected.insert(expected.begin(), fmt::format("{0} k{0}", i));
  }
  v1::ListCommitsRequest request;
  request.mutable_page()->set_page_size(4);
  EXPECT_EQ(List(request), expected);
  const auto first = Ask(request);
  ASSERT_THAT(first->commits(), SizeIs(4));
  EXPECT_EQ(first->searched_from(), 21);
  request.mutable_page()->set_page_token(first->page().next_page_token());
  request.set_principal("User:alice");
  EXPECT_EQ(GetErrorReason(Ask(request).status()), ErrorReason::INVALID_REQUEST);
}

TEST_F(CommitSearchTest, ATopicsHistoryIsThatOfAllThatHadItsName) {
  Write({Topic('1', "orders"), PartitionChange('1', 0)});
  Write({PartitionChange('1', 1), PartitionChange('2', 0)});
  Write({RemoveTopic('1', "orders")});
  Write({Topic('3', "orders")});
  Write({Topic('4', "others")});
  v1::ListCommitsRequest request;
  request.mutable_thing()->set_topic("orders");
  const auto expected = ElementsAre("5 orders", "4 orders", "2 orders", "0 orders orders");
  EXPECT_THAT(List(request), expected);
  request.mutable_page()->set_page_size(1);
  EXPECT_THAT(List(request), expected) << "what a page learned, the next one knows";
}

TEST_F(CommitSearchTest, OneEntrysHistoryIsOfItsNamespace) {
  Write({Entry("k", "team"), Entry("other", "team")});
  Write({Entry("k")});
  v1::ListCommitsRequest request;
  request.mutable_thing()->mutable_entry()->set_key("k");
  EXPECT_THAT(List(request), ElementsAre("2 k"));
  request.mutable_thing()->mutable_entry()->set_namespace_("team");
  EXPECT_THAT(List(request), ElementsAre("0 k"));
}

TEST_F(CommitSearchTest, ALargeCommitIsToldInPartAndCountedWhole) {
  std::vector<v1::MetadataRecord> records = {Topic('t', "orders")};
  for (int32_t i = 0; i < 500; ++i) {
    records.push_back(PartitionChange('t', i));
  }
  Write(records);
  const auto page = Ask({});
  EXPECT_THAT(page->commits(0).changes(), SizeIs(100));
  EXPECT_EQ(page->commits(0).change_count(), 501);
}

TEST_F(CommitSearchTest, RefusesFiltersThatAreNone) {
  const auto reason = [this](const v1::ListCommitsRequest& request) {
    return GetErrorReason(Ask(request).status());
  };
  v1::ListCommitsRequest request;
  request.set_since_ms(-1);
  EXPECT_EQ(reason(request), ErrorReason::INVALID_REQUEST);
  request.Clear();
  request.add_kinds(v1::THING_KIND_UNSPECIFIED);
  EXPECT_EQ(reason(request), ErrorReason::INVALID_REQUEST);
  request.Clear();
  request.mutable_thing();
  EXPECT_EQ(reason(request), ErrorReason::INVALID_REQUEST);
  request.mutable_thing()->set_acl_id("all of them");
  EXPECT_EQ(reason(request), ErrorReason::INVALID_REQUEST);
  request.Clear();
  request.mutable_page()->set_page_token("0123");
  EXPECT_EQ(reason(request), ErrorReason::INVALID_REQUEST);
}

// --- only names are revealed ---

constexpr char kSecret[] = "hush-";

// The fields that may be revealed. A new record field counts as secret until it is listed here.
const std::set<std::string> kNames = {
    "AccessControlEntryRecord.id",
    "AclBinding.host",
    "AclBinding.principal",
    "BlockRecord.principal",
    "RemoveBlockRecord.principal",
    "AclBinding.resource_name",
    "ClientQuotaRecord.key",
    "ConfigRecord.name",
    "ConfigRecord.resource_name",
    "EntryLimitsRecord.namespace",
    "EntryRecord.key",
    "EntryRecord.namespace",
    "FeatureLevelRecord.name",
    "PartitionChangeRecord.topic_id",
    "PartitionRecord.topic_id",
    "QuotaEntity.name",
    "RemoveAccessControlEntryRecord.id",
    "RemoveClientQuotaRecord.key",
    "RemoveConfigRecord.name",
    "RemoveConfigRecord.resource_name",
    "RemoveEntryRecord.key",
    "RemoveEntryRecord.namespace",
    "RemoveTenantRecord.name",
    "TenantRecord.change",
    "TenantRecord.name",
    "RemoveTopicRecord.name",
    "RemoveTopicRecord.topic_id",
    "RemoveUserScramCredentialRecord.user",
    "TopicPolicyRecord.name",
    "RemoveTopicPolicyRecord.name",
    "TopicRecord.name",
    "TopicRecord.topic_id",
    "UserScramCredentialRecord.user",
    "WriteReasonRecord.address",
    "WriteReasonRecord.principal",
    "WriteReasonRecord.reason",
};

// Sets every field of a message recursively. Repeated fields get several elements.
class Filler {
 public:
  explicit Filler(uint64_t seed) : random_(seed) {}

  void Fill(google::protobuf::Message& message) {
    for (int i = 0; i < message.GetDescriptor()->field_count(); ++i) {
      const auto& field = *message.GetDescriptor()->field(i);
      for (uint64_t n = field.is_repeated() ? 1 + random_.Below(3) : 1; n > 0; --n) {
        SetOrAdd(message, field);
      }
    }
  }

 private:
  using Field = google::protobuf::FieldDescriptor;

  void SetOrAdd(google::protobuf::Message& message, const Field& field) {
    const auto& reflection = *message.GetReflection();
    const auto put = [&](auto set, auto add, auto value) {
      field.is_repeated() ? (reflection.*add)(&message, &field, value)
                          : (reflection.*set)(&message, &field, value);
    };
    using R = google::protobuf::Reflection;
    const uint64_t number = random_.Below(1'000);
    switch (field.cpp_type()) {
      case Field::CPPTYPE_MESSAGE:
        Fill(field.is_repeated() ? *reflection.AddMessage(&message, &field)
                                 : *reflection.MutableMessage(&message, &field));
        break;
      case Field::CPPTYPE_STRING:
        // These setters are overloaded in newer versions of protobuf.
        field.is_repeated() ? reflection.AddString(&message, &field, Text(field))
                            : reflection.SetString(&message, &field, Text(field));
        break;
      case Field::CPPTYPE_ENUM:
        put(&R::SetEnumValue, &R::AddEnumValue,
            field.enum_type()
                ->value(static_cast<int>(number) % field.enum_type()->value_count())
                ->number());
        break;
      case Field::CPPTYPE_BOOL:
        put(&R::SetBool, &R::AddBool, number % 2 == 0);
        break;
      case Field::CPPTYPE_INT32:
        put(&R::SetInt32, &R::AddInt32, static_cast<int32_t>(number));
        break;
      case Field::CPPTYPE_INT64:
        put(&R::SetInt64, &R::AddInt64, static_cast<int64_t>(number));
        break;
      case Field::CPPTYPE_UINT32:
        put(&R::SetUInt32, &R::AddUInt32, static_cast<uint32_t>(number));
        break;
      case Field::CPPTYPE_UINT64:
        put(&R::SetUInt64, &R::AddUInt64, number);
        break;
      case Field::CPPTYPE_DOUBLE:
        put(&R::SetDouble, &R::AddDouble, static_cast<double>(number));
        break;
      default:
        FAIL() << field.full_name() << " is of a type that no record had";
    }
  }

  std::string Text(const Field& field) {
    const std::string name =
        std::string(field.containing_type()->name()) + "." + std::string(field.name());
    if (!kNames.contains(name)) {
      return fmt::format("{}{}", kSecret, random_.Next());
    }
    return std::string(16, static_cast<char>('a' + random_.Below(3)));  // an id has 16 bytes
  }

  Random random_;
};

TEST_F(CommitSearchTest, NoValueKeyOrSecretIsEverInAnAnswer) {
  const auto* kinds = v1::MetadataRecord::descriptor()->FindOneofByName("record");
  Filler filler(4711);
  std::set<v1::ThingKind> told;
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < kinds->field_count(); ++i) {
      v1::MetadataRecord record;
      filler.Fill(*record.GetReflection()->MutableMessage(&record, kinds->field(i)));
      Write({record});
    }
  }
  for (const char* topic : {"", "aaaaaaaaaaaaaaaa"}) {
    v1::ListCommitsRequest request;
    if (*topic != '\0') {
      request.mutable_thing()->set_topic(topic);
    }
    request.mutable_page()->set_page_size(100);
    do {
      const auto page = Ask(request);
      ASSERT_TRUE(page.ok()) << page.status();
      EXPECT_THAT(page->SerializeAsString(), Not(HasSubstr(kSecret))) << page->DebugString();
      for (const v1::CommitSummary& commit : page->commits()) {
        told.insert(commit.changes(0).kind());
      }
      request.mutable_page()->set_page_token(page->page().next_page_token());
    } while (!request.page().page_token().empty());
  }
  EXPECT_THAT(told, SizeIs(15)) << "all kinds but the controllers' own";
}

}  // namespace
}  // namespace kvorum
