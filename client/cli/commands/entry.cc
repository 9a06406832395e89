#include "client/cli/commands/entry.h"

#include <fmt/format.h>

#include <climits>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "client/cli/import/entry_writer.h"
#include "client/cli/input.h"
#include "client/cli/json.h"

namespace kvorum::client::cli {
namespace {

struct EntryArgs {
  std::string key;
  std::string value;
  std::string value_file;
  std::optional<int64_t> expected_version;
  std::optional<int64_t> expected_writes;
  std::optional<int64_t> ttl_seconds;
  bool may_be_done = false;  // --if-not-exists, --if-exists
  bool raw = false;
  bool keeps_owner = false;
  bool keeps_value = false;
  std::string name_space;
  std::optional<int32_t> owner_broker;
  std::optional<int64_t> owner_epoch;
  std::string session;
  std::string prefix;
  bool deletes_prefix = false;
  bool yes = false;
};

// Returns the value that was given, or the bytes of --value-file.
Reading<std::string> ReadValue(const EntryArgs& args) {
  return args.value_file.empty() ? Reading<std::string>{args.value, ""}
                                 : ReadBytes(args.value_file);
}

// Converts `put` to a request that can have a time to live.
template <typename Request>
Request WithTtl(v1::PutEntryRequest put, const EntryArgs& args) {
  Request request;
  request.set_namespace_(put.namespace_());
  request.set_key(put.key());
  request.set_value(std::move(*put.mutable_value()));
  if (put.has_expected_version()) {
    request.set_expected_version(put.expected_version());
  }
  if (args.ttl_seconds.has_value()) {
    request.mutable_ttl()->set_seconds(*args.ttl_seconds);
  }
  return request;
}

template <typename Response>
v1::PutEntryResponse AsPutResponse(const Response& other) {
  v1::PutEntryResponse response;
  *response.mutable_header() = other.header();
  response.set_version(other.version());
  *response.mutable_stats() = other.stats();
  return response;
}

// Commits `operation` if --expected-writes holds, and returns its result as a response of its own.
template <typename Response>
Result<Response> CommitEntryWrite(const CommandContext& context, const EntryArgs& args,
                                  v1::Operation operation) {
  v1::CommitRequest request;
  *request.add_operations() = std::move(operation);
  if (args.expected_writes.has_value()) {
    v1::Precondition::EntryWrites& writes = *request.add_preconditions()->mutable_entry_writes();
    writes.set_namespace_(args.name_space);
    writes.set_key(args.key);
    writes.set_write_count(*args.expected_writes);
  }
  *request.mutable_options() = context.MakeWriteOptions();
  const Result<v1::CommitResponse> answer = context.client->Commit(std::move(request));
  if (!answer.ok()) {
    return answer.error();
  }
  Response response;
  if constexpr (std::is_same_v<Response, v1::PutEntryResponse>) {
    for (const v1::OperationResult& result : answer->results()) {
      response = result.has_put_entry()      ? result.put_entry()
                 : result.has_update_entry() ? AsPutResponse(result.update_entry())
                                             : AsPutResponse(result.put_expiring_entry());
    }
  }
  *response.mutable_header() = answer->header();
  return response;
}

// Sends the put with the simplest call that has the requested options.
Result<v1::PutEntryResponse> SendPut(const CommandContext& context, const EntryArgs& args,
                                     v1::PutEntryRequest put) {
  v1::Operation operation;
  if (args.keeps_owner || args.keeps_value) {
    *operation.mutable_update_entry() = WithTtl<v1::UpdateEntryRequest>(std::move(put), args);
    operation.mutable_update_entry()->set_keep_owner(args.keeps_owner);
    operation.mutable_update_entry()->set_keep_value(args.keeps_value);
  } else if (args.ttl_seconds.has_value()) {
    *operation.mutable_put_expiring_entry() =
        WithTtl<v1::PutExpiringEntryRequest>(std::move(put), args);
  } else {
    *operation.mutable_put_entry() = std::move(put);
  }
  if (args.expected_writes.has_value() || operation.has_update_entry()) {
    return CommitEntryWrite<v1::PutEntryResponse>(context, args, std::move(operation));
  }
  if (operation.has_put_entry()) {
    *operation.mutable_put_entry()->mutable_options() = context.MakeWriteOptions();
    return context.client->PutEntry(operation.put_entry());
  }
  *operation.mutable_put_expiring_entry()->mutable_options() = context.MakeWriteOptions();
  const Result<v1::PutExpiringEntryResponse> answer =
      context.client->PutExpiringEntry(operation.put_expiring_entry());
  if (!answer.ok()) {
    return answer.error();
  }
  return AsPutResponse(*answer);
}

ExitCode Put(const CommandContext& context, const EntryArgs& args) {
  Reading<std::string> value = ReadValue(args);
  if (!value.value.has_value()) {
    context.err << Format("error: {}\n", value.why);
    return ExitCode::kUsage;
  }
  v1::PutEntryRequest request;
  request.set_key(args.key);
  request.set_value(*std::move(value.value));
  request.set_namespace_(args.name_space);
  request.set_session_id(args.session);
  if (args.owner_broker.has_value()) {
    request.mutable_owner()->set_broker_id(*args.owner_broker);
    request.mutable_owner()->set_broker_epoch(*args.owner_epoch);
  }
  if (args.expected_version.has_value() || args.may_be_done) {
    request.set_expected_version(args.expected_version.value_or(0));
  }
  const size_t size = request.value().size();
  const Result<v1::PutEntryResponse> answer = SendPut(context, args, std::move(request));
  if (!answer.ok()) {
    CallError error = answer.error();
    if (args.may_be_done && error.reason == v1::INVALID_UPDATE_VERSION) {
      return context.LeaveUnchanged(args.key + " exists already and was not changed");
    }
    if (size > kMaxRequestBytes) {  // so large that no controller was asked
      error.message += fmt::format("; a value has {} at most", kMaxEntryValueSize);
    }
    return context.Fail(error);
  }
  if (answer->made_permanent()) {
    context.err << Format(
        "warning: {} had an owner or a time to live, and is now permanent; --keep-owner keeps "
        "them\n",
        args.key);
  }
  if (context.json()) {
    context.PrintJson(*answer);
  } else {
    context.out << Format("put {} version {}\n", args.key, answer->version());
  }
  return context.ReportPropagation(answer->header());
}

// Deletes the entries that exist now. One that is written meanwhile is kept, and fails the command.
ExitCode DeletePrefix(const CommandContext& context, const EntryArgs& args) {
  v1::ListEntriesRequest request;
  request.set_prefix(args.prefix);
  request.set_namespace_(args.name_space);
  request.set_keys_only(true);
  const Result<v1::ListEntriesResponse> listed = ListEntries(context, request, INT_MAX);
  if (!listed.ok()) {
    return context.Fail(listed.error());
  }
  if (listed->entries().empty()) {
    const std::string why = "there is no key with the prefix " + args.prefix;
    return args.may_be_done ? context.LeaveUnchanged(why)
                            : context.Refuse(why, ExitCode::kNotFound);
  }
  EntryWriter writer(context, args.name_space);
  EntryChanges changes;
  Json keys = Json::array();
  for (const v1::Entry& entry : listed->entries()) {
    if (entry.lock_number() != 0) {
      return context.Refuse(
          entry.key() +
              " is a held lock, so nothing was deleted; release it, or use another prefix",
          ExitCode::kConflict);
    }
    writer.Adopt(entry);
    changes[entry.key()] = std::nullopt;
    keys.push_back(entry.key());
  }
  const ExitCode code = args.yes || context.dry_run ? writer.Write(changes) : ExitCode::kOk;
  const int64_t deleted = context.dry_run ? 0 : writer.written();
  if (context.json()) {
    context.out << JsonLine({{"keys", keys}, {"deleted", deleted}});
  } else {
    int64_t index = 0;  // the writer deletes in key order
    for (const auto& [key, value] : changes) {
      context.out << Format("{} {}\n",
                            index++ < deleted       ? "deleted"
                            : code == ExitCode::kOk ? "would delete"
                                                    : "not confirmed:",
                            key);
    }
  }
  return args.yes || context.dry_run
             ? code
             : context.Refuse(fmt::format(
                   "nothing was deleted; add --yes to delete these {} entries", changes.size()));
}

ExitCode Delete(const CommandContext& context, const EntryArgs& args) {
  if (args.deletes_prefix) {
    return DeletePrefix(context, args);
  }
  v1::DeleteEntryRequest request;
  request.set_key(args.key);
  request.set_namespace_(args.name_space);
  if (args.expected_version.has_value()) {
    request.set_expected_version(*args.expected_version);
  }
  v1::Operation operation;
  *operation.mutable_delete_entry() = request;
  *request.mutable_options() = context.MakeWriteOptions();
  const Result<v1::DeleteEntryResponse> answer =
      args.expected_writes.has_value()
          ? CommitEntryWrite<v1::DeleteEntryResponse>(context, args, std::move(operation))
          : context.client->DeleteEntry(std::move(request));
  if (!answer.ok()) {
    return args.may_be_done && answer.error().reason == v1::UNKNOWN_KEY
               ? context.LeaveUnchanged("there is no key " + args.key)
               : context.Fail(answer.error());
  }
  if (context.json()) {
    context.PrintJson(*answer);
  } else {
    context.out << Format("{} {}\n", context.dry_run ? "would delete" : "deleted", args.key);
  }
  return context.ReportPropagation(answer->header());
}

using SharedEntryArgs = std::shared_ptr<EntryArgs>;

CLI::Option* AddExpectedWrites(CLI::App& command, const SharedEntryArgs& args) {
  return command
      .add_option("--expected-writes", args->expected_writes,
                  "Require that the entry was written this many times since it was created")
      ->check(AtLeast(0, std::numeric_limits<int64_t>::max()));
}

CLI::Option* AddTimeToLive(CLI::App& put, const SharedEntryArgs& args) {
  const auto read = [args](const std::string& text) {
    const Reading<int64_t> millis = ParseMillis(text, /*may_lack_unit=*/false);
    if (millis.value.value_or(0) <= 0) {
      throw CLI::ValidationError(
          "--ttl",
          Format("{} is not a positive number with its unit, for example 30s or 7d", text));
    }
    args->ttl_seconds = (*millis.value - 1) / 1000 + 1;
  };
  return put
      .add_option_function<std::string>(
          "--ttl", read, "Delete the entry after this time unless it is written again, such as 30s")
      ->type_name("DURATION");
}

void AddKeepFlags(CLI::App& put, const SharedEntryArgs& args) {
  put.add_flag("--keep-owner", args->keeps_owner,
               "Keep the session, broker or remaining time to live of the existing entry")
      ->excludes("--owner-broker", "--session", "--ttl", "--if-not-exists");
  put.add_flag("--keep-value", args->keeps_value,
               "Keep the value of the existing entry, for example to set a new --ttl")
      ->excludes("VALUE", "--value-file", "--owner-broker", "--session", "--if-not-exists");
}

void AddDeleteOptions(CLI::App& remove, const SharedEntryArgs& args) {
  CLI::Option* key = remove.add_option("KEY", args->key, "Specify the key");
  remove.add_option("--expected-version", args->expected_version, "Delete only this version");
  AddExpectedWrites(remove, args);
  CLI::Option* prefix =
      remove
          .add_option("--prefix", args->prefix,
                      "Delete all keys with this prefix. Without --yes, only list them")
          ->excludes("KEY", "--expected-version", "--expected-writes");
  remove.add_flag("--yes", args->yes, "Confirm a deletion by prefix");
  remove.add_flag("--if-exists", args->may_be_done, "Succeed if no key matches");
  remove.parse_complete_callback([key, prefix, args] {
    args->deletes_prefix = prefix->count() > 0;
    if (args->deletes_prefix && args->prefix.empty()) {
      throw CLI::ValidationError("--prefix", "an empty prefix would delete the whole namespace");
    }
    if (!args->deletes_prefix && key->count() == 0) {
      throw CLI::RequiredError("KEY or --prefix");
    }
  });
}

}  // namespace

void AddNamespaceOption(CLI::App& command, std::string& name_space) {
  command.add_option("--namespace", name_space, "Use this namespace instead of the default one");
}

void AddListLimitOption(CLI::App& command, int& limit) {
  command.add_option("--limit", limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

void AddEntryCommands(CLI::App& app, CommandContext& context) {
  CLI::App* entry = app.add_subcommand("entry", "Read and write key-value entries");
  entry->require_subcommand(1);
  const auto args = std::make_shared<EntryArgs>();

  CLI::App* put = AddVerb(*entry, context, "put", "Write a key", Put, args);
  put->add_option("KEY", args->key, "Specify the key")->required();
  CLI::Option* value = put->add_option("VALUE", args->value, "Store this value (default: empty)");
  put->parse_complete_callback([put, value] {
    if (value->count() == 0 && !put->remaining().empty()) {
      throw CLI::ValidationError("VALUE",
                                 "no value follows \"--\"; to store \"--\" itself, write -- --");
    }
  });
  put->add_option("--value-file", args->value_file, "Read the value from a file; - is stdin")
      ->excludes(value);
  put->add_flag("--raw", args->raw, "Store the file's exact bytes, which is the default");
  put->add_option("--expected-version", args->expected_version,
                  "Write only if the entry has this version; 0 requires that it does not exist");
  AddExpectedWrites(*put, args);
  put->add_flag("--if-not-exists", args->may_be_done, "Succeed without a change if the key exists")
      ->excludes("--expected-version", "--expected-writes");
  CLI::Option* owner = put->add_option("--owner-broker", args->owner_broker,
                                       "Delete the entry when this broker's session ends");
  CLI::Option* epoch =
      put->add_option("--owner-epoch", args->owner_epoch,
                      "Specify the epoch of --owner-broker, as shown by broker list");
  put->add_option("--session", args->session, "Delete the entry when this client session ends")
      ->excludes(owner)
      ->check([](const std::string& id) { return id.empty() ? "the id is empty" : ""; });
  owner->needs(epoch);
  epoch->needs(owner);
  AddTimeToLive(*put, args)->excludes("--owner-broker", "--session");
  AddKeepFlags(*put, args);
  AddNamespaceOption(*put, args->name_space);

  AddEntryGetCommand(*entry, context);

  CLI::App* remove =
      AddVerb(*entry, context, "delete", "Delete a key, or all keys with a prefix", Delete, args);
  AddDeleteOptions(*remove, args);
  AddDryRunFlag(*remove, context);
  AddNamespaceOption(*remove, args->name_space);

  AddDeleteRangeCommand(*entry, context);
  AddEntryListCommand(*entry, context);
}

}  // namespace kvorum::client::cli
