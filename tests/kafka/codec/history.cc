#include <memory>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "server/kafka/view/log_view.h"
#include "server/metadata/record_codec.h"
#include "tests/kafka/codec/facts.h"
#include "tests/kafka/codec/tool.h"
#include "tests/unit/metadata/random_kafka_commands.h"

namespace kvorum::kafka {
namespace {

// Runs one command and prints its batch.
void PrintStep(RandomKafkaCommands& commands, std::ostream& out) {
  World& world = commands.world();
  const size_t first = world.log().size();
  const Offset from = world.next_offset();
  commands.Step();
  if (world.next_offset() == from) {
    return;
  }
  std::string payload;
  for (size_t i = first; i < world.log().size(); ++i) {
    AppendRecord(world.log()[i].second, payload);
  }
  const publish::CommittedUpdate update{
      from, world.next_offset(), Epoch(1),
      payload.empty() ? nullptr : std::make_shared<const std::string>(std::move(payload)), 1'000};
  out << "batch " << absl::BytesToHexString(ToKafkaBatch(update)) << '\n';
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
