#include <fmt/format.h>

#include <climits>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/cli/cli.h"
#include "client/cli/import/entry_writer.h"
#include "client/cli/input.h"
#include "client/cli/json.h"
#include "client/common/text/text_decoder.h"
#include "client/record_text.h"

namespace kvorum::client::cli {
namespace {

struct EntryArgs {
  std::string key;
  std::string value;
  std::string value_file;
  std::optional<int64_t> expected_version;
  bool may_be_done = false;  // --if-not-exists, --if-exists
  bool raw = false;
  std::string name_space;
  std::optional<int32_t> owner_broker;
  std::optional<int64_t> owner_epoch;
  std::string session;
  std::string prefix;
  bool deletes_prefix = false;
  bool yes = false;
  bool keys_only = false;
  int limit = kDefaultListLimit;
};

// The value given, or the contents of --value-file: its bytes, unless it says that it is text in
// another form than UTF-8.
Reading<std::string> ReadValue(const CommandContext& context, const EntryArgs& args) {
  if (args.value_file.empty()) {
    return {args.value, ""};
  }
  Reading<std::string> bytes = ReadBytes(args.value_file);
  if (!bytes.value.has_value() || args.raw || !HasByteOrderMark(*bytes.value)) {
    return bytes;
  }
  Reading<std::string> text = DecodeText(*bytes.value);
  if (!text.value.has_value()) {
    return bytes;
  }
  context.err << fmt::format(
      "{} begins with a byte-order mark: its text is stored as UTF-8, without the mark; --raw "
      "stores its bytes\n",
      args.value_file);
  return text;
}

ExitCode Put(const CommandContext& context, const EntryArgs& args) {
  Reading<std::string> value = ReadValue(context, args);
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
  *request.mutable_options() = context.MakeWriteOptions();
  const size_t size = request.value().size();
  const Result<v1::PutEntryResponse> answer = context.client->PutEntry(std::move(request));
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
  if (context.json()) {
    context.PrintJson(*answer);
  } else {
    context.out << Format("put {} version {}\n", args.key, answer->version());
  }
  return context.ReportPropagation(answer->header());
}

ExitCode Get(const CommandContext& context, const EntryArgs& args) {
  v1::GetEntryRequest request;
  request.set_key(args.key);
  request.set_namespace_(args.name_space);
  const Result<v1::GetEntryResponse> answer = context.client->GetEntry(std::move(request));
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (context.json()) {
    return context.PrintJson(*answer);
  }
  if (args.raw) {
    context.out << answer->entry().value();
    return ExitCode::kOk;
  }
  Table table({"KEY", ">VERSION", "VALUE"});
  table.Add({answer->entry().key(), CountText(answer->entry().version()),
             ValueText(answer->entry().value())});
  table.Print(context.out);
  return ExitCode::kOk;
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
  *request.mutable_options() = context.MakeWriteOptions();
  const Result<v1::DeleteEntryResponse> answer = context.client->DeleteEntry(std::move(request));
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

ExitCode List(const CommandContext& context, const EntryArgs& args) {
  v1::ListEntriesRequest request;
  request.set_prefix(args.prefix);
  request.set_namespace_(args.name_space);
  request.set_keys_only(args.keys_only);
  const Result<v1::ListEntriesResponse> answer = ListEntries(context, request, args.limit);
  return PrintList(context, answer, Table({"KEY", ">VERSION", "VALUE"}), [&](Table& table) {
    for (const v1::Entry& entry : answer->entries()) {
      table.Add({entry.key(), CountText(entry.version()),
                 args.keys_only ? "-" : ValueText(entry.value())});
    }
  });
}

ExitCode Namespaces(const CommandContext& context, const EntryArgs& args) {
  using Response = v1::ListEntryNamespacesResponse;
  const Result<Response> answer = CollectPages<Response>(
      args.limit,
      [&](const v1::PageRequest& page) {
        v1::ListEntryNamespacesRequest request;
        *request.mutable_page() = page;
        return context.client->ListEntryNamespaces(std::move(request));
      },
      [](Response& all, const Response& page) {
        all.mutable_namespaces()->MergeFrom(page.namespaces());
        return all.namespaces_size();
      });
  return PrintList(context, answer, Table({"NAMESPACE", ">ENTRIES", ">BYTES"}), [&](Table& table) {
    for (const Response::Namespace& found : answer->namespaces()) {
      table.Add({found.name().empty() ? "(default)" : found.name(), CountText(found.entry_count()),
                 CountText(found.size_bytes())});
    }
  });
}

using SharedEntryArgs = std::shared_ptr<EntryArgs>;

void AddNamespace(CLI::App& command, const SharedEntryArgs& args) {
  command.add_option("--namespace", args->name_space,
                     "Use this namespace instead of the default one");
}

void AddLimit(CLI::App& command, const SharedEntryArgs& args) {
  command.add_option("--limit", args->limit, "Show at most this many items")
      ->check(CLI::Range(1, kMaxListLimit))
      ->capture_default_str();
}

void AddDeleteOptions(CLI::App& remove, const SharedEntryArgs& args) {
  CLI::Option* key = remove.add_option("KEY", args->key, "Specify the key");
  remove.add_option("--expected-version", args->expected_version, "Delete only this version");
  CLI::Option* prefix =
      remove
          .add_option("--prefix", args->prefix,
                      "Delete all keys with this prefix. Without --yes, only list them")
          ->excludes("KEY", "--expected-version");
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

Result<v1::ListEntriesResponse> ListEntries(const CommandContext& context,
                                            v1::ListEntriesRequest request, int limit) {
  return CollectPages<v1::ListEntriesResponse>(
      limit,
      [&](const v1::PageRequest& page) {
        *request.mutable_page() = page;
        return context.client->ListEntries(request);
      },
      [](v1::ListEntriesResponse& all, const v1::ListEntriesResponse& page) {
        all.mutable_entries()->MergeFrom(page.entries());
        return all.entries_size();
      });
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
  put->add_flag("--raw", args->raw,
                "Store the file's exact bytes, even if it starts with a byte-order mark");
  put->add_option("--expected-version", args->expected_version,
                  "Write only if the entry has this version; 0 requires that it does not exist");
  put->add_flag("--if-not-exists", args->may_be_done, "Succeed without a change if the key exists")
      ->excludes("--expected-version");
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

  CLI::App* get = AddVerb(*entry, context, "get", "Read a key", Get, args);
  get->add_option("KEY", args->key, "Specify the key")->required();
  get->add_flag("--raw", args->raw, "Print only the bytes of the value");

  CLI::App* remove =
      AddVerb(*entry, context, "delete", "Delete a key, or all keys with a prefix", Delete, args);
  AddDeleteOptions(*remove, args);
  AddDryRunFlag(*remove, context);

  CLI::App* list = AddVerb(*entry, context, "list", "List keys in order", List, args);
  list->add_option("--prefix", args->prefix, "List only keys with this prefix");
  list->add_flag("--keys-only", args->keys_only, "Omit the values");
  AddLimit(*list, args);

  CLI::App* namespaces =
      AddVerb(*entry, context, "namespaces", "List namespaces and their sizes", Namespaces, args);
  AddLimit(*namespaces, args);

  for (CLI::App* command : {put, get, remove, list}) {
    AddNamespace(*command, args);
  }
}

}  // namespace kvorum::client::cli
