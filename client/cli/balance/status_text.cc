#include "client/cli/balance/status_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/cli/output.h"

namespace kvorum::client::cli {
namespace {

std::string BeforeAndAfter(const std::string& current, const std::string& planned) {
  return current == planned ? current : current + " -> " + planned;
}

void PrintBrokerLoads(const v1::BalanceStatus& status, std::ostream& out) {
  Table table({">BROKER", "STATE", ">REPLICAS", ">PREFERRED", ">LOGS", ">DISK"});
  for (const auto& broker : status.brokers()) {
    const auto& current = broker.current();
    const auto& planned = broker.planned();
    const auto size = static_cast<double>(broker.disk_size_bytes());
    table.Add({CountText(broker.broker_id()), broker.state(),
               BeforeAndAfter(CountText(current.replicas()), CountText(planned.replicas())),
               BeforeAndAfter(CountText(current.preferred_leaders()),
                              CountText(planned.preferred_leaders())),
               size == 0 ? "-"
                         : BeforeAndAfter(DecimalBytesText(current.log_bytes()),
                                          DecimalBytesText(status.remaining_moves() == 0
                                                               ? current.log_bytes()
                                                               : planned.log_bytes())),
               size == 0 ? "-"
                         : fmt::format("{:.0f}% of {}",
                                       100 * static_cast<double>(broker.disk_used_bytes()) / size,
                                       DecimalBytesText(broker.disk_size_bytes()))});
  }
  out << "\n";
  table.Print(out);
}

void PrintBalanceMoves(const google::protobuf::RepeatedPtrField<v1::BalanceStatus::Move>& moves,
                       const std::string& heading, std::ostream& out) {
  if (moves.empty()) {
    return;
  }
  Table table({heading, "FROM", "TO", ">BYTES", "REASON"});
  for (const auto& move : moves) {
    table.Add({fmt::format("{}:{}", move.topic(), move.partition_index()), IdsText(move.replicas()),
               IdsText(move.target()), DecimalBytesText(move.bytes()), move.reason()});
  }
  out << "\n";
  table.Print(out);
}

}  // namespace

std::string DecimalBytesText(int64_t bytes) {
  constexpr std::array kUnits = {"B", "kB", "MB", "GB", "TB", "PB"};
  auto amount = static_cast<double>(bytes);
  size_t unit = 0;
  for (; amount >= 1000 && unit + 1 < kUnits.size(); ++unit) {
    amount /= 1000;
  }
  return fmt::format("{:.{}f} {}", amount, unit == 0 ? 0 : 1, kUnits.at(unit));
}

std::string RemainingText(const v1::BalanceStatus& status) {
  const std::string moves = fmt::format("{} moves", status.remaining_moves());
  return status.remaining_bytes() == 0
             ? moves
             : fmt::format("{}, {}, at least {}", moves, DecimalBytesText(status.remaining_bytes()),
                           AgeText(status.estimate_ms()));
}

void PrintBalanceStatus(const v1::BalanceStatus& status, bool is_plan, std::ostream& out) {
  constexpr std::array kStates = {"unknown", "idle", "running", "paused", "blocked"};
  const v1::BalanceSettings& settings = status.settings();
  const auto state = static_cast<size_t>(status.state());
  out << fmt::format("state      {}{}\n", kStates.at(state < kStates.size() ? state : 0),
                     is_plan ? " (dry run)" : "");
  out << fmt::format("settings   rate {}/s, disk-limit {}%, heal-after {}, on-new-broker {}\n",
                     DecimalBytesText(settings.rate_bytes_per_second()),
                     settings.disk_limit_percent(),
                     settings.heal_after_ms() == 0 ? "off" : AgeText(settings.heal_after_ms()),
                     settings.on_new_broker() ? "on" : "off");
  for (const auto& [label, lines] : {std::pair("goal", &status.goals()),
                                     {"problem", &status.problems()},
                                     {"note", &status.notes()}}) {
    for (const std::string& line : *lines) {
      out << fmt::format("{:<11}{}\n", label, PlainText(line));
    }
  }
  if (is_plan || status.remaining_moves() > 0) {
    out << fmt::format("remaining  {}\n", RemainingText(status));
  }
  PrintBrokerLoads(status, out);
  PrintBalanceMoves(status.running(), "RUNNING", out);
  if (is_plan) {
    PrintBalanceMoves(status.planned(), "PLANNED", out);
    if (const int64_t more =
            status.remaining_moves() - status.running_size() - status.planned_size();
        more > 0) {
      out << fmt::format("and {} more moves\n", more);
    }
  }
}

}  // namespace kvorum::client::cli
