#pragma once

#include <ostream>

#include "kvorum/v1/backup.pb.h"

namespace kvorum::client::cli {

// Prints the properties, directories, notes and obstacles of a report.
void PrintImportFindings(const v1::KafkaImportReport& report, std::ostream& out);

}  // namespace kvorum::client::cli
