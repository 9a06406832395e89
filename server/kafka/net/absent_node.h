#pragma once

#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// The backend of a controller that has no data yet. Its listener is closed, so Front sends nothing.
class AbsentNode : public Backend {
 public:
  void Execute(std::string_view, controller::Command, RequestContext,
               Done<controller::CommandReply>) override {}
  void Report(std::string_view, controller::BrokerReport, RequestContext,
              Done<controller::BrokerReportReply>) override {}
  void DescribeQuorum(std::string_view, Done<v1::DescribeQuorumResponse>) override {}
  void ReadImage(std::string_view, Done<ImagePtr>) override {}
  void ReadCommitted(OffsetAndEpoch, size_t, publish::CommittedLog::ReadDone) override {}
  void NoteAlive(BrokerId) override {}
};

}  // namespace kvorum::kafka
