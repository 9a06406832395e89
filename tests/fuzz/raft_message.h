#pragma once

#include <array>

#include "server/rpc/peer/raft_codec.h"
#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

template <typename Wire>
std::string RaftMessageFaultOf(std::string_view bytes) {
  const auto decode = [](std::string_view text) -> decltype(rpc::Decode(Wire())) {
    Wire wire;
    if (!wire.ParseFromArray(text.data(), static_cast<int>(text.size()))) {
      return absl::InvalidArgumentError("no protobuf");
    }
    return rpc::Decode(wire);
  };
  const auto encode = [](const auto& message) {
    Wire wire;
    rpc::Encode(message, wire);
    return wire.SerializeAsString();
  };
  const auto message = decode(bytes);
  if (!message.ok()) {
    return message.status().message().empty() ? "refused without a cause" : "";
  }
  const std::string written = encode(*message);
  const auto again = decode(written);
  if (!again.ok()) {
    return "accepted, and refused once it is written again: " + again.status().ToString();
  }
  return encode(*again) == written ? "" : "means something else once it is written again";
}

// Checks the decoders of messages between controllers. The first byte selects the message type.
inline std::string RaftMessageFault(std::string_view bytes) {
  constexpr auto kKinds = std::to_array<FaultFinder>(
      {RaftMessageFaultOf<v1::VoteRequest>, RaftMessageFaultOf<v1::VoteResponse>,
       RaftMessageFaultOf<v1::BeginQuorumEpochRequest>,
       RaftMessageFaultOf<v1::EndQuorumEpochRequest>, RaftMessageFaultOf<v1::FetchRequest>,
       RaftMessageFaultOf<v1::FetchResponse>, RaftMessageFaultOf<v1::FetchSnapshotRequest>,
       RaftMessageFaultOf<v1::FetchSnapshotResponse>,
       RaftMessageFaultOf<v1::UpdateRaftVoterRequest>});
  return bytes.empty()
             ? ""
             : kKinds[static_cast<unsigned char>(bytes[0]) % kKinds.size()](bytes.substr(1));
}

}  // namespace kvorum::fuzz
