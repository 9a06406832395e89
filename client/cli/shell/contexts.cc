#include "client/cli/shell/contexts.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "client/cli/input.h"
#include "client/cli/json_error.h"
#include "client/common/file/atomic_file.h"
#include "client/common/text/utf8.h"

namespace kvorum::client::cli {
namespace {

// Maps flag names, without dashes, to their values.
using NamedContext = std::map<std::string, std::string>;

struct ContextsFile {
  std::string current;  // empty if no context is selected
  std::map<std::string, NamedContext> contexts;
};

struct ContextArgs {
  const CLI::App* app = nullptr;
  std::string name;
};

// Returns the path of the contexts file, or an empty path if the user has no home directory.
std::filesystem::path ContextsPath() {
  for (const auto& [variable, below] : {std::pair("XDG_CONFIG_HOME", ""), {"HOME", ".config"}}) {
    if (const char* folder = std::getenv(variable); folder != nullptr && *folder != '\0') {
      return std::filesystem::path(folder) / below / "kvorum/contexts.json";
    }
  }
  return {};
}

// Returns an error message if the context is invalid. A misspelled key must not disable TLS or
// select the default endpoint.
std::string FindContextFault(const std::string& name, const NamedContext& values,
                             const CommandContext& context) {
  for (const auto& [flag, value] : values) {
    if (!ConnectionValues(context).contains(flag)) {
      return fmt::format("context {} has {}, which is neither endpoints nor a TLS flag", name,
                         flag);
    }
    if (!IsUtf8(value)) {
      return fmt::format("--{} of context {} is not UTF-8", flag, name);
    }
  }
  return values.contains("endpoints") ? "" : fmt::format("context {} needs --endpoints", name);
}

Reading<ContextsFile> ReadContexts(const CommandContext& context) {
  const std::string path = ContextsPath();
  ContextsFile file;
  if (std::error_code ignored; !std::filesystem::exists(path, ignored)) {
    return {file, ""};
  }
  const Reading<std::string> text = ReadText(path);
  if (!text.value.has_value()) {
    return {std::nullopt, text.why};
  }
  try {
    const auto json = nlohmann::json::parse(*text.value);
    file.current = json.value("current", "");
    json.at("contexts").get_to(file.contexts);
  } catch (const nlohmann::json::exception& error) {
    return {std::nullopt, fmt::format("{}: {}", path, ExplainJsonError(error))};
  }
  for (const auto& [name, values] : file.contexts) {
    if (const std::string fault = FindContextFault(name, values, context); !fault.empty()) {
      return {std::nullopt, fmt::format("{}: {}", path, fault)};
    }
  }
  return {file, ""};
}

std::string ContextsJson(const ContextsFile& file) {
  const nlohmann::json json = {{"current", file.current}, {"contexts", file.contexts}};
  return json.dump(2, ' ', /*ensure_ascii=*/true) + "\n";
}

std::string NoSuchContext(const std::string& name) {
  return Format("there is no context {}; see 'kvorumctl context list'", name);
}

// Returns true if `flag` was given on the command line, not through its environment variable.
bool IsTyped(const CLI::App& app, const std::string& flag) {
  const std::vector<CLI::Option*>& typed = app.parse_order();
  return std::find(typed.begin(), typed.end(), app.get_option("--" + flag)) != typed.end();
}

// Applies `change` to the contexts file. The file is read while its replacement is locked, so that
// no concurrent change is lost.
ExitCode ChangeContexts(const CommandContext& context, const std::string& done,
                        const std::function<ExitCode(ContextsFile&)>& change) {
  const std::filesystem::path path = ContextsPath();
  if (path.empty()) {
    return context.Refuse("contexts are kept below XDG_CONFIG_HOME or HOME; set one of them");
  }
  std::error_code ignored;  // Open reports a missing directory
  std::filesystem::create_directories(path.parent_path(), ignored);
  const absl::StatusOr<std::unique_ptr<AtomicFile>> next = AtomicFile::Open(path, {});
  if (!next.ok()) {
    return context.Refuse(std::string(next.status().message()), ExitCode::kFailed);
  }
  Reading<ContextsFile> file = ReadContexts(context);
  const ExitCode code = file.value.has_value() ? change(*file.value) : context.Refuse(file.why);
  if (code != ExitCode::kOk) {
    return code;
  }
  const std::string json = ContextsJson(*file.value);
  absl::Status status = (*next)->Write(json);
  status = status.ok() && !context.dry_run ? (*next)->Commit() : status;
  if (!status.ok()) {
    return context.Refuse(std::string(status.message()), ExitCode::kFailed);
  }
  context.out << (context.json() ? json : PlainText(done) + "\n");
  return ExitCode::kOk;
}

ExitCode SetContext(const CommandContext& context, const ContextArgs& args) {
  constexpr size_t kMaxNameBytes = 64;
  const auto fits = [](char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
  };
  if (args.name.empty() || args.name.size() > kMaxNameBytes ||
      !std::all_of(args.name.begin(), args.name.end(), fits)) {
    return context.Refuse("the name of a context is 1 to 64 of a-z, A-Z, 0-9, '.', '_' and '-'");
  }
  return ChangeContexts(context, "saved context " + args.name, [&](ContextsFile& file) {
    NamedContext& values = file.contexts[args.name];
    for (const auto& [flag, value] : ConnectionValues(context)) {
      if (!IsTyped(*args.app, flag)) {
        continue;
      }
      const bool is_path = flag != "endpoints" && flag != "tls-server-name";
      if (value->empty()) {
        values.erase(flag);
      } else {
        values[flag] = is_path ? std::filesystem::absolute(*value).string() : *value;
      }
    }
    const std::string fault = FindContextFault(args.name, values, context);
    return fault.empty() ? ExitCode::kOk : context.Refuse(fault);
  });
}

ExitCode UseContext(const CommandContext& context, const ContextArgs& args) {
  if (args.app->count("--endpoints") + args.app->count("--context") > 0) {
    context.err << "note: KVORUM_ENDPOINTS and KVORUM_CONTEXT override the current context\n";
  }
  const std::string done = args.name.empty() ? "using no context" : "using context " + args.name;
  return ChangeContexts(context, done, [&](ContextsFile& file) {
    file.current = args.name;
    return args.name.empty() || file.contexts.contains(args.name)
               ? ExitCode::kOk
               : context.Refuse(NoSuchContext(args.name), ExitCode::kNotFound);
  });
}

ExitCode DeleteContext(const CommandContext& context, const ContextArgs& args) {
  return ChangeContexts(
      context, (context.dry_run ? "would delete context " : "deleted context ") + args.name,
      [&](ContextsFile& file) {
        if (file.current == args.name) {
          file.current.clear();
        }
        return file.contexts.erase(args.name) > 0
                   ? ExitCode::kOk
                   : context.Refuse(NoSuchContext(args.name), ExitCode::kNotFound);
      });
}

ExitCode ListContexts(const CommandContext& context, const ContextArgs& /*args*/) {
  const Reading<ContextsFile> file = ReadContexts(context);
  if (!file.value.has_value()) {
    return context.Refuse(file.why);
  }
  if (context.json()) {
    context.out << ContextsJson(*file.value);
    return ExitCode::kOk;
  }
  Table table({"NAME", "ENDPOINTS", "TLS"});
  for (const auto& [name, values] : file.value->contexts) {
    std::string tls;
    for (const auto& [flag, value] : values) {
      tls += flag == "endpoints" ? "" : fmt::format("--{}={} ", flag, value);
    }
    table.Add({name + (name == file.value->current ? "*" : ""), values.at("endpoints"),
               tls.empty() ? "-" : tls});
  }
  table.Print(context.out);
  return ExitCode::kOk;
}

}  // namespace

std::string ApplyNamedContext(const CLI::App& app, CommandContext& context) {
  std::string& name = context.context_name;
  if (context.is_offline || (name.empty() && app.count("--endpoints") > 0)) {
    return "";
  }
  Reading<ContextsFile> file = ReadContexts(context);
  if (!file.value.has_value()) {
    return file.why;
  }
  if (name.empty() && app.count("--context") > 0) {
    return "--context is empty";  // an unset variable must not select another cluster
  }
  name = name.empty() ? file.value->current : name;
  const auto named = file.value->contexts.find(name);
  if (named == file.value->contexts.end()) {
    return name.empty() ? "" : NoSuchContext(name);
  }
  for (const auto& [flag, value] : ConnectionValues(context)) {
    if (!IsTyped(app, flag)) {
      *value = named->second[flag];
    }
  }
  return "";
}

void AddContextCommands(CLI::App& app, CommandContext& context) {
  CLI::App* noun = app.add_subcommand("context", "Manage named connection settings for clusters");
  noun->require_subcommand(1);
  noun->callback([&context] { context.is_offline = true; });
  const auto args = std::make_shared<ContextArgs>();
  args->app = &app;
  for (CLI::App* verb :
       {AddVerb(*noun, context, "set", "Save the --endpoints and --tls-* flags given, under a name",
                SetContext, args),
        AddVerb(*noun, context, "use", "Select the current context, or none with \"\"", UseContext,
                args),
        AddVerb(*noun, context, "delete", "Delete a context", DeleteContext, args)}) {
    verb->add_option("NAME", args->name, "Specify the context name")->required();
  }
  AddDryRunFlag(*noun->get_subcommand("delete"), context);
  AddVerb(*noun, context, "list", "List contexts and mark the current one with *", ListContexts,
          args);
}

}  // namespace kvorum::client::cli
