#include "cmd/cairnctl/cli/invocation.h"

#include <set>

#include "cmd/cairnctl/cli/etcd_names.h"

namespace cairn::ctl {
namespace {

// Whether every command that has this flag gives it a value. In `--name m snapshot restore`, m is no command.
bool TakesValue(CliCommands commands, std::string_view argument) {
  bool found = false;
  for (const CliCommand* command : commands) {
    FlagSet set;
    command->bind(set);
    for (const FlagSet::Flag& flag : set.flags()) {
      if (argument != "--" + flag.name) continue;
      if (std::holds_alternative<bool*>(flag.target)) return false;
      found = true;
    }
  }
  return found;
}

bool IsGroup(CliCommands commands, const std::string& path) {
  return !path.empty() && !NextWords(commands, path).empty();
}

}  // namespace

const CliCommand* FindCommand(CliCommands commands, std::string_view path) {
  for (const CliCommand* command : commands) {
    if (command->usage.path == path) return command;
  }
  return nullptr;
}

std::vector<std::string> NextWords(CliCommands commands, const std::string& path) {
  const std::string start = path.empty() ? "" : path + " ";
  std::set<std::string> words;
  for (const CliCommand* command : commands) {
    const std::string_view full = command->usage.path;
    if (full.starts_with(start))
      words.emplace(full.substr(0, full.find(' ', start.size())).substr(start.size()));
  }
  return {words.begin(), words.end()};
}

Invocation SplitInvocation(CliCommands commands, const FlagSet& global, bool abbreviations,
                           const std::vector<std::string>& arguments) {
  Invocation invocation;
  bool complete = false;
  bool flags_over = false;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    flags_over = flags_over || argument == "--";
    if (!flags_over && (argument == "--help" || argument == "-h")) {
      invocation.help = true;
    } else if (argument == "--version" && invocation.path.empty() && !flags_over) {
      invocation.version = true;
    } else if (!flags_over && argument.size() > 1 && argument[0] == '-') {
      invocation.rest.push_back(argument);
      // Flags after the command are left to its FlagSet.
      if (!complete &&
          (global.FindWithValue(argument) != nullptr || (abbreviations && TakesValue(commands, argument))) &&
          i + 1 < arguments.size()) {
        invocation.rest.push_back(arguments[++i]);
      }
    } else if (!complete && !flags_over) {
      std::string longer = invocation.PathWith(argument);
      if (abbreviations && !invocation.unknown) longer = ExpandAbbreviation(commands, longer);
      if (invocation.path.empty() && argument == "help") {
        invocation.help = true;
      } else if (FindCommand(commands, longer) != nullptr || IsGroup(commands, longer)) {
        invocation.path = longer;
        complete = !IsGroup(commands, longer);  // "check", "check perf"
      } else {
        invocation.rest.push_back(argument);
        if (!invocation.unknown.has_value()) invocation.unknown = argument;
      }
    } else {
      if (argument != "--" && !invocation.unknown.has_value()) invocation.unknown = argument;
      invocation.rest.push_back(argument);
    }
  }
  return invocation;
}

}  // namespace cairn::ctl
