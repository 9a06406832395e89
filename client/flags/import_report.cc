#include "client/flags/import_report.h"

#include <array>
#include <sstream>
#include <string_view>

#include "client/flags/table.h"
#include "client/shown_text.h"

namespace kvorum::client::cli {
namespace {

void PrintImportTables(const v1::KafkaImportReport& report, std::ostream& out) {
  constexpr std::array<std::string_view, 4> kOutcomes = {"-", "carried over", "irrelevant",
                                                         "unsupported"};
  if (!report.properties().empty()) {
    Table table({"PROPERTY", "OUTCOME", "DETAIL"});
    for (const v1::KafkaImportReport::Property& property : report.properties()) {
      table.Add(
          {property.name(), std::string(kOutcomes.at(property.outcome())), property.detail()});
    }
    table.Print(out);
    out << "\n";
  }
  if (!report.directories().empty()) {
    Table table({"DIRECTORY", ">NODE", ">EPOCH", ">END", "CHOSEN"});
    for (const v1::KafkaImportReport::Directory& directory : report.directories()) {
      table.Add({directory.path(), Format("{}", directory.node_id()),
                 Format("{}", directory.last_epoch()), Format("{}", directory.end_offset()),
                 directory.is_chosen() ? "yes" : "-"});
    }
    table.Print(out);
    out << "\n";
  }
}

}  // namespace

std::string ImportReportText(const v1::KafkaImportReport& report) {
  std::ostringstream out;
  PrintImportTables(report, out);
  for (const std::string& note : report.notes()) {
    out << Format("Note: {}\n", note);
  }
  for (const v1::KafkaImportReport::Obstacle& obstacle : report.obstacles()) {
    out << Format("Obstacle: {}\n  Remedy: {}\n", obstacle.problem(), obstacle.remedy());
  }
  return out.str();
}

}  // namespace kvorum::client::cli
