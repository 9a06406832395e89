#include "server/cmd/kafka_choose.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/cmd/kafka_start.h"
#include "server/cmd/print.h"
#include "server/cmd/process.h"
#include "server/cmd/signal_waiter.h"
#include "server/kafka/kraft_files/kraft_directory.h"
#include "server/kafka/properties/property_values.h"
#include "server/kafka/take_over/kraft_controller.h"

namespace kvorum {
namespace {

constexpr char kNewKraftVariable[] = "KVORUM_ALLOW_NEW_KRAFT";

// The command's output.
using Choice = const char*;
constexpr Choice kRunJava = "java";
constexpr Choice kRunKvorum = "kvorum";
constexpr Choice kRunKvorumUntilKraft = "kvorum-until-kraft";

struct KafkaChooseFlags {
  KafkaFileOptions file;
  std::string enabled;
  std::string allow_new_kraft;
};

absl::StatusOr<bool> IsSwitchedOn(const char* variable, const std::string& text) {
  const std::optional<bool> value = Unquote(text).empty() ? false : ParseSwitch(Unquote(text));
  return value.has_value() ? absl::StatusOr<bool>(*value)
                           : InvalidRequest(fmt::format("{} must be true or false", variable));
}

// A controller that does not run, and can ask its peers. It holds the directory's lock.
struct StoppedController {
  kafka::ControllerFile file;
  std::unique_ptr<KraftController> controller;

  absl::Status Open(const KafkaChooseFlags& flags) {
    KVORUM_ASSIGN_OR_RETURN(file, LoadForProcess(flags.file));
    PrepareProcess(file.settings.config);
    KVORUM_ASSIGN_OR_RETURN(OwnDirectory own, OpenOwnDirectory(file));
    KVORUM_ASSIGN_OR_RETURN(auto admission, KraftAdmission::Open(file, own.imported.image.get()));
    controller = std::make_unique<KraftController>(file, std::move(own), std::move(admission));
    return absl::OkStatus();
  }
};

absl::StatusOr<Choice> ChooseAfterKvorum(const KafkaChooseFlags& flags) {
  StoppedController stopped;
  KVORUM_RETURN_IF_ERROR(stopped.Open(flags));
  const absl::Status released = stopped.controller->Release();
  if (absl::IsInvalidArgument(released)) {
    return released;
  }
  LogInfo("move", "{}",
          released.ok() ? "released the directory, because KRaft leads this cluster"
                        : "running Kvorum until a hand-back, because " + MessageOf(released));
  return released.ok() ? kRunJava : kRunKvorumUntilKraft;
}

// Empty KRaft controllers could elect each other, and the brokers would then delete their topics.
absl::StatusOr<Choice> ChooseForEmptyDirectory(const KafkaChooseFlags& flags, bool may_found) {
  const std::string advice =
      fmt::format("To create a new KRaft cluster, set {}=true until it runs", kNewKraftVariable);
  const SignalWaiter signals(std::chrono::seconds(10));
  StoppedController stopped;
  if (const absl::Status status = stopped.Open(flags); !status.ok()) {
    return may_found ? absl::StatusOr<Choice>(kRunJava)
                     : InvalidRequest(fmt::format(
                           "this controller has no metadata log, and cannot ask the others which "
                           "program they run: {}. If they run KRaft, set {}=true for this start",
                           MessageOf(status), kNewKraftVariable));
  }
  std::string logged;
  do {
    if (stopped.controller->FindMemberPeer().has_value()) {
      return kRunKvorumUntilKraft;
    }
    const absl::Status found = stopped.controller->FindKraftLeader().status();
    if (found.ok() || may_found) {
      return kRunJava;
    }
    if (std::exchange(logged, MessageOf(found)) != MessageOf(found)) {
      LogWarning("move",
                 "this controller has no metadata log, so it waits for a member of Kvorum or a "
                 "KRaft leader ({}). {}",
                 logged, advice);
    }
  } while (!IsStopSignal(signals.WaitFor(std::chrono::seconds(1))));
  return absl::CancelledError("stopped while waiting for the other controllers");
}

absl::StatusOr<Choice> ChooseProgram(const KafkaChooseFlags& flags) {
  // Java must also start from a file that Kvorum would refuse, so only these keys are resolved.
  KVORUM_ASSIGN_OR_RETURN(
      const kafka::Properties properties,
      kafka::LoadProperties(flags.file.path, flags.file.overrides,
                            {"process.roles", "metadata.log.dir", "log.dirs", "log.dir"}));
  const std::vector<std::string> roles = SplitList(kafka::PropertyOr(properties, "process.roles"));
  if (std::ranges::count(roles, "controller") == 0) {
    return kRunJava;
  }
  KVORUM_ASSIGN_OR_RETURN(const bool is_enabled, IsSwitchedOn(kEnabledVariable, flags.enabled));
  KVORUM_ASSIGN_OR_RETURN(const bool may_found,
                          IsSwitchedOn(kNewKraftVariable, flags.allow_new_kraft));
  const bool is_combined = std::ranges::count(roles, "broker") > 0;
  if (is_enabled && is_combined) {
    return InvalidRequest(
        fmt::format("{0} is set, but this node is also a broker. Unset {0}, and first separate the "
                    "roles as docs/kafka/migration.md describes under \"Combined nodes\"",
                    kEnabledVariable));
  }
  if (is_enabled || is_combined) {
    return is_enabled ? kRunKvorum : kRunJava;
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string path, kafka::MetadataDirOf(properties));
  const auto files = kafka::SwitchDirectory::Inspect(path);
  // If a member's marker was deleted, opening the directory fails with an explanation.
  if (const auto marker = files.ReadMarker();
      !marker.ok() || marker->has_value() ||
      files.ReadState().value_or(v1::MoveState()).has_decided()) {
    return ChooseAfterKvorum(flags);
  }
  // Kafka reports a directory that is not formatted.
  const absl::StatusOr<kafka::KraftDirectory> directory = kafka::OpenKraftDirectory(path);
  return !directory.ok() || kafka::HasKraftLog(*directory)
             ? kRunJava
             : ChooseForEmptyDirectory(flags, may_found);
}

}  // namespace

void AddKafkaChoose(CLI::App& kafka, int& exit_code) {
  const auto flags = std::make_shared<KafkaChooseFlags>();
  CLI::App* command = kafka.add_subcommand(
      "choose",
      "Print the program that a launcher must start: java, kvorum or kvorum-until-kraft. Release "
      "the directory if KRaft leads again");
  command
      ->add_option("file", flags->file.path,
                   "Read this properties file of a broker or a controller")
      ->required();
  command->add_option("--override", flags->file.overrides, "Set KEY=VALUE; can be repeated")
      ->allow_extra_args(false);
  command->add_option("--enabled", flags->enabled, "Choose Kvorum for a controller: true or false")
      ->envname(kEnabledVariable);
  command
      ->add_option("--allow-new-kraft", flags->allow_new_kraft,
                   "Choose Java for an empty controller that finds no cluster: true or false")
      ->envname(kNewKraftVariable);
  command->callback([flags, &exit_code] {
    const absl::StatusOr<Choice> choice = ChooseProgram(*flags);
    exit_code = ExitCodeOf(choice.status());
    if (choice.ok()) {
      Write(fmt::format("{}\n", *choice));
    }
  });
}

}  // namespace kvorum
