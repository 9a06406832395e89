#include "client/flags/suggestions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/common/text/edit_distance.h"
#include "client/flags/command_tree.h"
#include "client/shown_text.h"

namespace kvorum::client::cli {
namespace {

using Words = std::vector<std::string>;

// Verbs of other tools, and the verbs that have the same effect here.
constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
    {"ls", "list"},           {"show", "get"},      {"show", "describe"}, {"info", "get"},
    {"info", "describe"},     {"get", "list"},      {"describe", "list"}, {"rm", "delete"},
    {"rm", "unregister"},     {"remove", "delete"}, {"del", "delete"},    {"drop", "delete"},
    {"remove", "unregister"}, {"add", "create"},    {"new", "create"},    {"create", "make"},
    {"set", "put"},           {"alter", "set"},     {"delete", "unset"},  {"delete", "unregister"}};

bool SwapsTwoLetters(std::string_view typed, std::string_view name) {
  const size_t at = static_cast<size_t>(std::ranges::mismatch(typed, name).in1 - typed.begin());
  return typed.size() == name.size() && at + 1 < name.size() && typed[at] == name[at + 1] &&
         typed[at + 1] == name[at] && typed.substr(at + 2) == name.substr(at + 2);
}

// Returns the name that `typed` abbreviates or misspells, or an empty string. The first letter must
// match, because `get` and `set`, or `register` and `unregister`, are opposites.
std::string CorrectTypo(const std::string& typed, const Words& names) {
  std::string nearest;
  size_t best = 2 + typed.size() / 8;
  for (const std::string& name : names) {
    // `set` is a verb of its own, and does not abbreviate one that moves data.
    const bool is_close = (typed.size() > 2 && typed != "set" && name.starts_with(typed)) ||
                          SwapsTwoLetters(typed, name);
    const size_t distance = is_close ? 1 : EditDistance(typed, name);
    if (distance < best && typed.starts_with(name.front())) {
      best = distance;
      nearest = name;
    }
  }
  return nearest;
}

void AddFlagNames(const CLI::App& command, Words& names) {
  for (const CLI::Option* option : command.get_options()) {
    names.insert(names.end(), option->get_lnames().begin(), option->get_lnames().end());
  }
  for (const CLI::App* group : OptionGroupsOf(command)) {
    AddFlagNames(*group, names);
  }
}

std::string ExplainFlag(const CLI::App& root, const CLI::App& command, const std::string& word,
                        const Equivalents& equivalents) {
  Words names;
  for (const CLI::App* app = &command; app != nullptr; app = app->get_parent()) {
    AddFlagNames(*app, names);
  }
  const std::string flag = word.substr(0, word.find('='));
  const std::string name = flag.substr(std::min(flag.find_first_not_of('-'), flag.size()));
  std::string meant = CorrectTypo(name, names);
  if (const auto known = equivalents.find(PathPrefixOf(command) + flag);
      known != equivalents.end()) {
    meant = known->second;
  } else if (!meant.empty()) {
    meant = "--" + meant;
  } else if (&command == &root && FindSubcommand(root, name) != nullptr) {
    meant = name;
  }
  return Format("unknown flag: {}{}", flag,
                meant.empty() ? "; put a name or value that begins with '-' after \"--\""
                              : "; did you mean " + meant + "?");
}

// Explains an unrecognized argument, which may be the real cause of a missing-argument error.
// Returns nullopt if there is none, or if a value is invalid too.
std::optional<std::string> ExplainStray(const CLI::App& app, const CLI::Error& error,
                                        const Equivalents& equivalents) {
  const Words strays = app.remaining(/*recurse=*/true);
  const auto stray = std::ranges::find_if(strays, [](const std::string& s) { return s != "--"; });
  if (stray == strays.end() || error.get_name() == "ValidationError" ||
      error.get_name() == "ConversionError") {
    return std::nullopt;
  }
  const CLI::App& command = InnermostParsed(app);
  if (stray->size() > 1 && stray->front() == '-') {
    return ExplainFlag(app, command, *stray, equivalents);
  }
  if (SubcommandsOf(command).empty()) {
    return std::nullopt;
  }
  return ExplainCommand(command, *stray, equivalents);
}

std::string FindMeantCommand(const CLI::App& parent, const std::string& word, const Words& names,
                             const Equivalents& equivalents) {
  const std::string path = PathPrefixOf(parent);
  if (const auto known = equivalents.find(path + word); known != equivalents.end()) {
    return known->second;
  }
  for (const auto& [other, ours] : kSynonyms) {
    if (other == word && std::ranges::find(names, ours) != names.end()) {
      return path + std::string(ours);
    }
  }
  const std::string corrected = CorrectTypo(word, names);
  return corrected.empty() ? "" : path + corrected;
}

}  // namespace

std::string ExplainCommand(const CLI::App& parent, const std::string& word,
                           const Equivalents& equivalents) {
  Words names;
  for (const CLI::App* command : SubcommandsOf(parent)) {
    names.push_back(command->get_name());
  }
  const std::string meant = FindMeantCommand(parent, word, names, equivalents);
  return Format("unknown command: {}{}; {}", PathPrefixOf(parent), word,
                meant.empty() ? fmt::format("there are {}", fmt::join(names, ", "))
                              : fmt::format("did you mean {}?", meant));
}

std::string ExplainError(const CLI::App& app, const CLI::Error& error,
                         const Equivalents& equivalents) {
  return fmt::format("{}\nRun '{} {}--help' for usage and examples.\n",
                     PlainText(ExplainStray(app, error, equivalents).value_or(error.what())),
                     app.get_name(), PathPrefixOf(InnermostParsed(app)));
}

}  // namespace kvorum::client::cli
