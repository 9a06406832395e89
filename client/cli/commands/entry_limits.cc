#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/commands/entry.h"
#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {
namespace {

using NamespaceList = v1::ListEntryNamespacesResponse;

struct NamespacesArgs {
  int limit = kDefaultListLimit;
};

struct EntryLimitArgs {
  bool is_of_store = false;
  bool is_of_each_namespace = false;
  std::optional<std::string> name_space;
  std::optional<int64_t> max_entries;
  std::optional<int64_t> max_bytes;
};

std::string NamespaceLabel(const std::string& name) { return name.empty() ? "(default)" : name; }

std::string LimitScopeText(v1::EntryLimitsRecord::Scope scope, const std::string& name_space) {
  if (scope == v1::EntryLimitsRecord::SCOPE_NAMESPACE) {
    return "namespace " + NamespaceLabel(name_space);
  }
  return scope == v1::EntryLimitsRecord::SCOPE_STORE ? "store" : "each namespace";
}

// A limit is 0 if it is not set.
std::string EntryLimitText(int64_t limit) { return limit > 0 ? CountText(limit) : "-"; }

std::vector<std::string> NamespaceRow(std::string label, const NamespaceList::Namespace& use) {
  const auto percent = [](int64_t used, int64_t limit) {
    return 100 * static_cast<double>(used) / static_cast<double>(limit);
  };
  std::string used = "-";
  if (use.max_entry_count() > 0 && use.max_size_bytes() > 0) {
    used = fmt::format("{:.0f}%",
                       std::floor(std::max(percent(use.entry_count(), use.max_entry_count()),
                                           percent(use.size_bytes(), use.max_size_bytes()))));
  }
  return {std::move(label),
          CountText(use.entry_count()),
          CountText(use.size_bytes()),
          EntryLimitText(use.max_entry_count()),
          EntryLimitText(use.max_size_bytes()),
          std::move(used)};
}

ExitCode RunNamespaces(const CommandContext& context, const NamespacesArgs& args) {
  const Result<NamespaceList> answer = ListNamespaces(context, args.limit);
  const Table empty({"NAMESPACE", ">ENTRIES", ">BYTES", ">MAX-ENTRIES", ">MAX-BYTES", ">USED"});
  return PrintList(context, answer, empty, [&](Table& table) {
    for (const NamespaceList::Namespace& found : answer->namespaces()) {
      table.Add(NamespaceRow(NamespaceLabel(found.name()), found));
    }
    if (answer->has_store()) {
      table.Add(NamespaceRow("(store)", answer->store()));
    }
  });
}

ExitCode ShowChangedLimits(const CommandContext& context) {
  const Result<NamespaceList> answer = ListNamespaces(context, /*limit=*/1);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (!answer->has_store()) {
    return context.Refuse(
        "the controller reports no limits, because you may not describe all entries",
        ExitCode::kFailed);
  }
  NamespaceList limits = *answer;
  limits.clear_namespaces();
  limits.clear_page();
  return PrintList(context, Result<NamespaceList>(limits),
                   Table({"SCOPE", ">MAX-ENTRIES", ">MAX-BYTES"}), [&](Table& table) {
                     for (const v1::EntryLimitsRecord& changed : limits.limits()) {
                       table.Add({LimitScopeText(changed.scope(), changed.namespace_()),
                                  EntryLimitText(changed.max_entry_count()),
                                  EntryLimitText(changed.max_size_bytes())});
                     }
                   });
}

// Returns the resources that a controller needs for that many entries, by the manual's sizing
// rules.
std::string LimitCostText(int64_t entry_count, int64_t size_bytes) {
  constexpr double kGiB = 1 << 30;
  constexpr double kMemoryPerEntry = 330;
  constexpr double kDiskPerEntry = 56;
  const auto count = static_cast<double>(entry_count);
  const auto bytes = static_cast<double>(size_bytes);
  const auto in_gib = [](double amount) { return std::ceil(amount / kGiB * 10) / 10; };
  return fmt::format(
      "At these limits, each controller needs about {:.1f} GiB of memory besides its base memory, "
      "and {:.1f} GiB of disk. A backup takes {:.1f} GiB.",
      in_gib(std::max(2.5 * bytes, bytes + kMemoryPerEntry * count)),
      in_gib(8 * (bytes + kDiskPerEntry * count)), in_gib(bytes + kDiskPerEntry * count));
}

ExitCode RunEntryLimit(const CommandContext& context, const EntryLimitArgs& args) {
  const bool has_scope =
      args.is_of_store || args.is_of_each_namespace || args.name_space.has_value();
  if (!args.max_entries.has_value() && !args.max_bytes.has_value()) {
    return has_scope ? context.Refuse("give --max-entries, --max-bytes or both")
                     : ShowChangedLimits(context);
  }
  if (!has_scope) {
    return context.Refuse("select the limits with --store, --each-namespace or --namespace");
  }
  using Record = v1::EntryLimitsRecord;
  v1::AlterEntryLimitsRequest request;
  request.set_scope(args.is_of_store            ? Record::SCOPE_STORE
                    : args.is_of_each_namespace ? Record::SCOPE_EACH_NAMESPACE
                                                : Record::SCOPE_NAMESPACE);
  request.set_namespace_(args.name_space.value_or(""));
  if (args.max_entries.has_value()) {
    request.set_max_entry_count(*args.max_entries);
  }
  if (args.max_bytes.has_value()) {
    request.set_max_size_bytes(*args.max_bytes);
  }
  *request.mutable_options() = context.MakeWriteOptions();
  const Result<v1::AlterEntryLimitsResponse> answer = context.client->AlterEntryLimits(request);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  if (!context.json()) {
    context.err << LimitCostText(answer->max_entry_count(), answer->max_size_bytes()) << "\n";
  }
  return FinishWrite(context, answer,
                     Format("{}: the limits {} {} entries and {} bytes",
                            LimitScopeText(request.scope(), request.namespace_()),
                            context.dry_run ? "would be" : "are", answer->max_entry_count(),
                            answer->max_size_bytes()));
}

// Adds an option whose value is positive, or "default", which the request expresses as 0.
CLI::Option* AddLimitValueOption(CLI::App& command, const std::string& name,
                                 Reading<int64_t> (*parse)(std::string_view),
                                 std::optional<int64_t>& limit, const std::string& help) {
  const auto read = [name, parse, &limit](const std::string& text) {
    const Reading<int64_t> number = parse(text);
    if (!IsSameWord(text, "default") && number.value.value_or(0) <= 0) {
      throw CLI::ValidationError(name, Format("{} is not a positive amount or 'default'{}{}", text,
                                              number.why.empty() ? "" : "; ", number.why));
    }
    limit = number.value.value_or(0);
  };
  return command.add_option_function<std::string>(name, read, help);
}

void AddLimitVerb(CLI::App& entry, CommandContext& context) {
  const auto args = std::make_shared<EntryLimitArgs>();
  CLI::App* set = AddVerb(entry, context, "limit",
                          "Change how much the store or a namespace can hold. Without options, "
                          "list the changed limits",
                          RunEntryLimit, args);
  set->add_flag("--store", args->is_of_store, "Change the limits of all namespaces together");
  set->add_flag("--each-namespace", args->is_of_each_namespace,
                "Change the limits of the namespaces that have none of their own")
      ->excludes("--store");
  // Use a callback, because CLI11 treats an empty value of an optional as absent.
  set->add_option_function<std::string>(
         "--namespace", [args](const std::string& name) { args->name_space = name; },
         "Change the limits of this namespace; '' is the default one")
      ->excludes("--store", "--each-namespace");
  AddLimitValueOption(*set, "--max-entries", ParseWhole, args->max_entries,
                      "Limit the number of entries")
      ->type_name("COUNT|{default}");
  AddLimitValueOption(*set, "--max-bytes", ParseBytes, args->max_bytes,
                      "Limit the size of keys and values, for example 512MiB. A limit below the "
                      "current use refuses only growth")
      ->type_name("SIZE|{default}");
  AddDryRunFlag(*set, context);
}

}  // namespace

Result<NamespaceList> ListNamespaces(const CommandContext& context, int limit) {
  return CollectPages<NamespaceList>(
      limit,
      [&](const v1::PageRequest& page) {
        v1::ListEntryNamespacesRequest request;
        *request.mutable_page() = page;
        return context.client->ListEntryNamespaces(std::move(request));
      },
      [](NamespaceList& all, const NamespaceList& page) {
        all.mutable_namespaces()->MergeFrom(page.namespaces());
        if (page.has_store()) {
          *all.mutable_store() = page.store();
          *all.mutable_limits() = page.limits();
        }
        return all.namespaces_size();
      });
}

void AddEntryLimitCommands(CLI::App& app, CommandContext& context) {
  CLI::App& entry = *app.get_subcommand("entry");
  const auto args = std::make_shared<NamespacesArgs>();
  CLI::App* namespaces =
      AddVerb(entry, context, "namespaces", "List namespaces with their sizes and limits",
              RunNamespaces, args);
  AddListLimitOption(*namespaces, args->limit);
  AddLimitVerb(entry, context);
}

}  // namespace kvorum::client::cli
