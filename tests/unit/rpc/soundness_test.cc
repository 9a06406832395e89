// Checks that any input from a remote peer is either rejected or parsed correctly.

#include <gtest/gtest.h>

#include "kvorum/v1/control_record.pb.h"
#include "tests/fuzz/certificates.h"
#include "tests/fuzz/raft_message.h"

namespace kvorum::fuzz {
namespace {

// Returns a response with `payload` in an otherwise valid control batch.
v1::FetchResponse AnswerWith(const std::string& payload) {
  v1::FetchResponse response;
  response.set_batches(EncodeBatch(MakeBatch(Offset(3), 1, Epoch(5), /*is_control=*/true, 1234,
                                             std::make_shared<const std::string>(payload), 99)));
  return response;
}

// A certificate for broker-7 that is valid until the year 9966.
constexpr std::string_view kEndlessCertificate =
    "-----BEGIN CERTIFICATE-----\n"
    "MIIBoTCCAUagAwIBAgIUSPEw20X3OltAImyDCG7IxiGYOPEwCgYIKoZIzj0EAwIw\n"
    "EzERMA8GA1UEAwwIYnJva2VyLTcwIBcNMjYxMjIyMjAwMTQ5WhgPOTk2NjExMjcy\n"
    "MDAxNDlaMBMxETAPBgNVBAMMCGJyb2tlci03MFkwEwYHKoZIzj0CAQYIKoZIzj0D\n"
    "AQcDQgAE6y5RMPyFJowalMDbYkHeI/hXpThYJ/EUSorMRkd5//7nbBOW6Us/lk6P\n"
    "Tvmry1BGQD5eIuYDO080dPrgRMZoMaN2MHQwHQYDVR0OBBYEFLSFEsD2Gf5vGWBF\n"
    "BlXlLcrAiw/zMB8GA1UdIwQYMBaAFLSFEsD2Gf5vGWBFBlXlLcrAiw/zMA8GA1Ud\n"
    "EwEB/wQFMAMBAf8wIQYDVR0RBBowGIICYzGHBH8AAAGGDHNwaWZmZTovL2EvYjAK\n"
    "BggqhkjOPQQDAgNJADBGAiEAxTWkz4RE8Vl0IgYjYCQs3yvXgzvmYgRU9WNJfxyW\n"
    "PGECIQD18ekoH1aRmeHhyU9PQkmsuPCl6uYeVKe55+M1z2OqQQ==\n"
    "-----END CERTIFICATE-----\n";

TEST(RpcSoundnessTest, Certificates) {
  EXPECT_EQ(FirstFault(CertificatesFault, kEndlessCertificate), "");
}

TEST(RpcSoundnessTest, RaftMessages) {
  for (char kind = 0; kind < 9; ++kind) {
    EXPECT_EQ(FirstFault(RaftMessageFault, kind + AnswerWith("").SerializeAsString()), "");
  }
}

// Raft reads the voters from a control batch, and ends the process if the batch is invalid.
TEST(RpcSoundnessTest, ControlBatchesThatAreNoneDoNotArrive) {
  EXPECT_TRUE(rpc::Decode(AnswerWith("")).ok());
  EXPECT_FALSE(rpc::Decode(AnswerWith("\xff\xff")).ok());
  v1::ControlBatch newer;
  newer.add_records();
  EXPECT_FALSE(rpc::Decode(AnswerWith(newer.SerializeAsString())).ok());
  v1::FetchSnapshotResponse snapshot;
  snapshot.set_manifest(EncodeManifest({.voters = newer.SerializeAsString()}));
  EXPECT_FALSE(rpc::Decode(snapshot).ok());
}

}  // namespace
}  // namespace kvorum::fuzz
