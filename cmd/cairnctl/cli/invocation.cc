#include "cmd/cairnctl/cli/invocation.h"

#include <algorithm>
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

bool IsFlag(std::string_view argument) { return argument.size() > 1 && argument[0] == '-'; }

bool IsGroup(CliCommands commands, const std::string& path) {
  return !path.empty() && !NextWords(commands, path).empty();
}

// Such a word would become the command's first argument: `kv del KEY` would delete from "kv" to KEY. The
// first `before` of `rest` stand before the last word of the name. As in etcdctl, a command's only argument
// may follow one of its switches there, as in `--prefix KEY get`.
std::optional<std::string> FindStrayWord(const CliCommand& command, const FlagSet& global,
                                         const std::vector<std::string>& rest, std::size_t before) {
  FlagSet own;
  command.bind(own);
  std::vector<std::size_t> words;
  for (std::size_t i = 0; i < rest.size(); ++i) {
    if (rest[i].empty() && command.usage.arguments.empty()) continue;  // An unset variable, as in etcdctl.
    if (!IsFlag(rest[i]) || rest[i] == "--") {
      words.push_back(i);
    } else if (global.FindWithValue(rest[i]) != nullptr || own.FindWithValue(rest[i]) != nullptr) {
      if (++i == before) return rest[i - 1];  // Its value is missing.
    }
  }
  if (words.empty() || words.front() >= before) return std::nullopt;
  const auto precedes = [&](const FlagSet::Flag& flag) {
    return rest[words.front() - 1] == "--" + flag.name;
  };
  if (words.size() == 1 && words.front() > 0 && std::ranges::any_of(own.flags(), precedes))
    return std::nullopt;
  return rest[words.front()];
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
  std::size_t before_name = 0;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    flags_over = flags_over || argument == "--";
    if (!flags_over && (argument == "--help" || argument == "-h")) {
      invocation.help = true;
    } else if (argument == "--version" && invocation.path.empty() && !flags_over) {
      invocation.version = true;
    } else if (!flags_over && IsFlag(argument)) {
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
        before_name = invocation.rest.size();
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
  if (const CliCommand* const command = FindCommand(commands, invocation.path))
    invocation.stray = FindStrayWord(*command, global, invocation.rest, before_name);
  return invocation;
}

}  // namespace cairn::ctl
