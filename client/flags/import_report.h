#pragma once

#include <string>

#include "kvorum/v1/backup.pb.h"

namespace kvorum::client::cli {

// Returns the properties, directories, notes and obstacles of a report, without a verdict.
std::string ImportReportText(const v1::KafkaImportReport& report);

}  // namespace kvorum::client::cli
