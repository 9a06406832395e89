// Checks that any control batch from another controller is either rejected or parsed correctly.

#include <gtest/gtest.h>

#include "kvorum/v1/control_record.pb.h"
#include "tests/fuzz/control_batch.h"

namespace kvorum::fuzz {
namespace {

TEST(NodeSoundnessTest, ControlBatches) {
  const auto voter = [](int32_t id) {
    return raft::Voter{{NodeId(id), *Uuid::FromBytes(std::string(16, 'd'))}, {"c", 7401}};
  };
  EXPECT_EQ(FirstFault(ControlBatchFault, *EncodeVoterSet(raft::VoterSet({voter(1), voter(2)}))),
            "");
  v1::ControlBatch twice;
  for (int i = 0; i < 2; ++i) {
    twice.mutable_records()->Add()->mutable_voters();
    v1::Voter& same = *twice.mutable_records(0)->mutable_voters()->add_voters();
    same.set_directory_id(std::string(16, 'd'));
  }
  EXPECT_FALSE(CheckControlBatch(twice.SerializeAsString()).ok());
}

}  // namespace
}  // namespace kvorum::fuzz
