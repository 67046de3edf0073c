#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {

// The command line, split into the command's name and the remaining arguments.
struct Invocation {
  std::string path;  // Words that name a command or a group of them.
  std::vector<std::string> rest;
  std::optional<std::string> unknown;  // The first word that is not part of a command's name.
  // A word before the end of a command's name that is no flag's value. The command must not run.
  std::optional<std::string> stray;
  bool help = false;
  bool version = false;

  [[nodiscard]] std::string PathWith(const std::string& word) const {
    return path.empty() ? word : path + " " + word;
  }
};

// Null if there is none.
const CliCommand* FindCommand(CliCommands commands, std::string_view path);

// The words that can follow `path` in a command's name. The path may be empty.
std::vector<std::string> NextWords(CliCommands commands, const std::string& path);

// Flags may appear before, between and after the words of a command's name.
Invocation SplitInvocation(CliCommands commands, const FlagSet& global, bool abbreviations,
                           const std::vector<std::string>& arguments);

}  // namespace cairn::ctl
