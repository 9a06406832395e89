#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/commands/entry.h"
#include "client/entry_reads.h"
#include "client/record_text.h"
#include "client/stored_entry.h"

namespace kvorum::client::cli {
namespace {

struct EntryColumns {
  bool keys_only = false;
  bool stats = false;
};

struct EntryGetArgs {
  std::string key;
  std::vector<std::string> more_keys;
  std::string name_space;
  bool raw = false;
  EntryColumns columns;
};

struct EntryListArgs {
  std::string name_space;
  std::string prefix;
  std::string start;
  std::string end;
  std::string after;
  std::string delimiter;
  bool reverse = false;
  bool counts = false;
  int limit = kDefaultListLimit;
  EntryColumns columns;
};

Table MakeEntryTable(const EntryColumns& columns) {
  std::vector<std::string> headings = {"KEY", ">VERSION"};
  if (columns.stats) {
    headings.insert(headings.end(), {">CREATED-VERSION", ">WRITES", "CREATED", "MODIFIED", ">TTL"});
  }
  headings.emplace_back("VALUE");
  return Table(std::move(headings));
}

std::vector<std::string> EntryRow(const v1::Entry& entry, const EntryColumns& columns) {
  std::vector<std::string> row = {entry.key(), CountText(entry.version())};
  if (columns.stats) {
    const StoredEntry stored = StoredEntryOf(entry);
    row.insert(row.end(), {CountText(stored.created_version), CountText(stored.write_count),
                           TimeText(stored.created_ms), TimeText(stored.modified_ms),
                           stored.expires ? fmt::format("{}s", stored.expires_in->count()) : "-"});
  }
  row.push_back(columns.keys_only ? "-" : ValueText(entry.value()));
  return row;
}

ExitCode GetOneEntry(const CommandContext& context, const EntryGetArgs& args) {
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
  Table table = MakeEntryTable(args.columns);
  table.Add(EntryRow(answer->entry(), args.columns));
  table.Print(context.out);
  return ExitCode::kOk;
}

// Prints the entries that exist. The first key that fails decides the exit code.
ExitCode GetSeveralEntries(const CommandContext& context, const EntryGetArgs& args) {
  v1::GetEntriesRequest request;
  request.add_names()->set_key(args.key);
  for (const std::string& key : args.more_keys) {
    request.add_names()->set_key(key);
  }
  for (v1::EntryKey& name : *request.mutable_names()) {
    name.set_namespace_(args.name_space);
  }
  const Result<EntryResults> read = GetAllEntries(*context.client, std::move(request));
  if (!read.ok()) {
    return context.Fail(read.error());
  }
  ExitCode exit_code = ExitCode::kOk;
  Table table = MakeEntryTable(args.columns);
  for (const v1::GetEntriesResponse::Result& result : read->response.results()) {
    if (result.status().code() == 0) {
      table.Add(EntryRow(result.entry(), args.columns));
    } else {
      const ExitCode code = context.Fail(ItemError(result.status()));
      exit_code = exit_code == ExitCode::kOk ? code : exit_code;
    }
  }
  if (context.json()) {
    context.PrintJson(read->response);
  } else {
    table.Print(context.out);
  }
  if (!read->is_atomic) {
    context.err << "note: the values exceed one response, so they were read at several positions\n";
  }
  return exit_code;
}

ExitCode RunEntryGet(const CommandContext& context, const EntryGetArgs& args) {
  if (args.more_keys.empty()) {
    return GetOneEntry(context, args);
  }
  return args.raw ? context.Refuse("--raw prints one value; give one key, or use -o json")
                  : GetSeveralEntries(context, args);
}

v1::ListEntriesRequest MakeEntryListRequest(const EntryListArgs& args) {
  v1::ListEntriesRequest request;
  request.set_namespace_(args.name_space);
  request.set_prefix(args.prefix);
  request.set_keys_only(args.columns.keys_only);
  v1::ListSelection& selection = *request.mutable_selection();
  selection.set_start(args.start);
  selection.set_end(args.end);
  selection.set_after(args.after);
  selection.set_reverse(args.reverse);
  selection.set_delimiter(args.delimiter);
  selection.set_count_only(args.counts);
  if (selection.ByteSizeLong() == 0) {
    request.clear_selection();  // the JSON output would repeat it
  }
  return request;
}

// Adds the entries and the folded prefixes in the order of the list.
void AddListedItems(const v1::ListEntriesResponse& list, const EntryListArgs& args, Table& table) {
  std::vector<std::string> prefix_row(EntryRow({}, args.columns).size(), "-");
  auto entry = list.entries().begin();
  for (const std::string& prefix : list.prefixes()) {
    for (; entry != list.entries().end() && (entry->key() < prefix) != args.reverse; ++entry) {
      table.Add(EntryRow(*entry, args.columns));
    }
    prefix_row.front() = prefix;
    table.Add(prefix_row);
  }
  for (; entry != list.entries().end(); ++entry) {
    table.Add(EntryRow(*entry, args.columns));
  }
}

ExitCode RunEntryList(const CommandContext& context, const EntryListArgs& args) {
  const Result<v1::ListEntriesResponse> answer =
      ListEntries(context, MakeEntryListRequest(args), args.limit);
  if (args.counts && answer.ok() && !context.json()) {
    context.out << answer->count() << "\n";
    return ExitCode::kOk;
  }
  return PrintList(context, answer, MakeEntryTable(args.columns),
                   [&](Table& table) { AddListedItems(*answer, args, table); });
}

CLI::Option* AddStatsFlag(CLI::App& command, EntryColumns& columns) {
  return command.add_flag(
      "--stats", columns.stats,
      "Also show the first version, the number and times of writes, and the time to live");
}

}  // namespace

Result<v1::ListEntriesResponse> ListEntries(const CommandContext& context,
                                            v1::ListEntriesRequest request, int limit) {
  return CollectPages<v1::ListEntriesResponse>(
      limit,
      [&](const v1::PageRequest& page) {
        *request.mutable_page() = page;
        if (request.selection().count_only()) {
          request.mutable_page()->clear_page_size();  // the default page counts the most
        }
        return context.client->ListEntries(request);
      },
      [&](v1::ListEntriesResponse& all, const v1::ListEntriesResponse& page) {
        AppendEntryPage(request, page, all);
        return all.entries_size() + all.prefixes_size();
      });
}

void AddEntryGetCommand(CLI::App& entry, CommandContext& context) {
  const auto args = std::make_shared<EntryGetArgs>();
  CLI::App* get = AddVerb(entry, context, "get", "Read one or more keys", RunEntryGet, args);
  get->add_option("KEY", args->key, "Specify the key")->required();
  get->add_option("MORE", args->more_keys, "Read these keys at the same position, up to 999");
  get->add_flag("--raw", args->raw, "Print only the bytes of the value");
  AddStatsFlag(*get, args->columns)->excludes("--raw");
  AddNamespaceOption(*get, args->name_space);
}

void AddEntryListCommand(CLI::App& entry, CommandContext& context) {
  const auto args = std::make_shared<EntryListArgs>();
  CLI::App* list =
      AddVerb(entry, context, "list", "List or count keys in order", RunEntryList, args);
  list->add_option("--prefix", args->prefix, "List only keys with this prefix");
  list->add_option("--start", args->start, "List only keys from this whole key on")
      ->type_name("KEY");
  list->add_option("--end", args->end, "List only keys before this whole key")->type_name("KEY");
  list->add_option("--after", args->after, "Continue a list after this item")->type_name("KEY");
  list->add_flag("--reverse", args->reverse, "List the last key first");
  list->add_option("--delimiter", args->delimiter,
                   "Fold the keys that contain this text after the prefix, like directories");
  list->add_flag("--keys-only", args->columns.keys_only, "Omit the values");
  AddStatsFlag(*list, args->columns);
  AddListLimitOption(*list, args->limit);
  list->add_flag("--count", args->counts, "Print only the number of items")
      ->excludes("--stats", "--limit");
  AddNamespaceOption(*list, args->name_space);
}

}  // namespace kvorum::client::cli
