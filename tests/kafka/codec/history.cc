#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "server/kafka/view/log_view.h"
#include "server/metadata/record_codec.h"
#include "tests/kafka/codec/facts.h"
#include "tests/kafka/codec/tool.h"
#include "tests/unit/commands/random_kafka_commands.h"

namespace kvorum::kafka {
namespace {

void PrintBatch(Offset from, Offset to, std::string payload, std::ostream& out) {
  const publish::CommittedUpdate update{
      from, to, Epoch(1),
      payload.empty() ? nullptr : std::make_shared<const std::string>(std::move(payload)), 1'000};
  out << "batch " << absl::BytesToHexString(ToKafkaBatch(update)) << '\n';
}

// Runs one command and prints its batches.
void PrintStep(RandomKafkaCommands& commands, std::ostream& out) {
  World& world = commands.world();
  const size_t first = world.log().size();
  Offset from = world.next_offset();
  commands.Step();
  std::string payload;
  for (size_t i = first; i < world.log().size(); ++i) {
    const auto& [offset, record] = world.log()[i];
    AppendRecord(record, payload);
    // As in the controller, a step of the expiry clock is a batch of its own.
    if (record.has_expiry_clock()) {
      PrintBatch(from, offset + 1, std::exchange(payload, {}), out);
      from = offset + 1;
    }
  }
  if (world.next_offset() != from) {
    PrintBatch(from, world.next_offset(), std::move(payload), out);
  }
}

void PrintSnapshot(World& world, std::ostream& out) {
  for (const std::string& fact : FactsOf(world.image())) {
    out << "fact " << fact << '\n';
  }
  out << "snapshot " << world.next_offset().value() << ' '
      << absl::BytesToHexString(ToKafkaSnapshot(world.shared_image())) << '\n';
}

}  // namespace

void PrintHistory(uint64_t seed, int32_t max_kafka_level, std::ostream& out) {
  constexpr int kSnapshots = 12;
  constexpr int kStepsBetweenSnapshots = 50;
  RandomKafkaCommands commands(seed, max_kafka_level);
  PrintSnapshot(commands.world(), out);
  for (int step = 1; step <= kSnapshots * kStepsBetweenSnapshots; ++step) {
    PrintStep(commands, out);
    if (step % kStepsBetweenSnapshots == 0) {
      PrintSnapshot(commands.world(), out);
    }
  }
}

}  // namespace kvorum::kafka
