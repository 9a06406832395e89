#include "client/cli/balance/status_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "client/cli/output.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

std::string BeforeAndAfter(const std::string& current, const std::string& planned) {
  return current == planned ? current : current + " -> " + planned;
}

std::string WritesText(const v1::BalanceStatus::Load& load) {
  return load.write_bytes_per_second() == 0
             ? "-"
             : DecimalBytesText(load.write_bytes_per_second()) + "/s";
}

void PrintBrokerLoads(const v1::BalanceStatus& status, std::ostream& out) {
  Table table({">BROKER", "STATE", ">REPLICAS", ">PREFERRED", ">LOGS", ">DISK", ">WRITES"});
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
                                       DecimalBytesText(broker.disk_size_bytes())),
               BeforeAndAfter(WritesText(current), WritesText(planned))});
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

std::optional<int64_t> ParseRate(std::string text) {
  if (text.ends_with("/s")) {
    text.resize(text.size() - 2);
  }
  double scale = 1;
  for (const auto& [unit, power] : {std::pair("kB", 1), {"KB", 1}, {"MB", 2}, {"GB", 3}}) {
    if (text.ends_with(unit)) {
      text.insert(text.size() - 1, "i");
      scale = std::pow(1000.0 / 1024, power);
    }
  }
  const std::optional<int64_t> bytes = ParseBytes(text).value;
  return bytes.has_value() ? std::optional<int64_t>(
                                 std::llround(std::min(1e18, scale * static_cast<double>(*bytes))))
                           : std::nullopt;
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
  if (settings.has_excluded_topics()) {
    out << fmt::format(
        "excluded   {}\n",
        PlainText(fmt::format("{}", fmt::join(settings.excluded_topics().patterns(), ","))));
  }
  constexpr std::array kResults = {"reached", "best possible", "cancelled"};
  if (const int result = status.outcome().result() - v1::BalanceOutcome::RESULT_REACHED;
      result >= 0 && result < std::ssize(kResults)) {
    out << fmt::format("outcome    {}\n", kResults.at(result));
  }
  for (const auto& [label, lines] : {std::pair("missed", &status.outcome().reasons()),
                                     {"goal", &status.goals()},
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
