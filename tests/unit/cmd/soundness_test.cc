// Checks that any input to `kvorumd format` is either rejected or parsed correctly.

#include <gtest/gtest.h>

#include "tests/fuzz/initial_voters.h"

namespace kvorum::fuzz {
namespace {

TEST(CommandSoundnessTest, InitialVoters) {
  EXPECT_EQ(FirstFault(InitialVotersFault,
                       "2@c2:7401:71ca32b5-587d-4d1f-bc8f-aa6b4e085ee5, "
                       "1@[::1]:7401:8925d228-4b37-41b8-82ee-f18e72c957ed"),
            "");
}

}  // namespace
}  // namespace kvorum::fuzz
