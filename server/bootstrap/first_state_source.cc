#include "server/bootstrap/first_state_source.h"

#include "server/base/errors.h"
#include "server/bootstrap/join.h"

namespace kvorum {

absl::Status FirstStateSource::Refusal() const {
  return MakeError(ErrorReason::LEADER_NOT_AVAILABLE, "this controller is starting; try again");
}

absl::StatusOr<v1::JoinResponse> FirstStateSource::Join(const v1::JoinRequest& request) {
  const v1::DescribeNodeResponse self = Describe();
  return self.initialized() ? AnswerAsMember(self, request) : Refusal();
}

absl::StatusOr<v1::DescribeMoveResponse> FirstStateSource::DescribeMove(
    const v1::DescribeMoveRequest& /*request*/) const {
  return absl::UnimplementedError("this controller was not started by `kvorumd kafka start`");
}

}  // namespace kvorum
