// cairnctl: finds the command among the arguments, parses its flags, runs it.

#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <openssl/crypto.h>

#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/etcd_names.h"
#include "cmd/cairnctl/cli/grpc_log.h"
#include "cmd/cairnctl/cli/help.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/environment.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using Commands = std::vector<std::unique_ptr<Command>>;

// The command line, split into the command's name and the remaining arguments.
struct Invocation {
  std::string path;  // Words that name a command or a group of them.
  std::vector<std::string> rest;
  std::optional<std::string> unknown;  // The first word that is not part of a command's name.
  bool help = false;
  bool version = false;

  [[nodiscard]] std::string PathWith(const std::string& word) const {
    return path.empty() ? word : path + " " + word;
  }
};

bool TakesValue(const FlagSet& set, std::string_view argument) {
  for (const FlagSet::Flag& flag : set.flags()) {
    if (std::holds_alternative<bool*>(flag.target)) continue;
    if (argument == "--" + flag.name) return true;
    if (flag.short_name != 0 && argument == std::string("-") + flag.short_name) return true;
  }
  return false;
}

// Whether every command that has this flag gives it a value. In `--name m snapshot restore`, m is no command.
bool TakesValue(const Commands& commands, std::string_view argument) {
  bool found = false;
  for (const auto& command : commands) {
    FlagSet set;
    command->AddFlags(set);
    for (const FlagSet::Flag& flag : set.flags()) {
      if (argument != "--" + flag.name) continue;
      if (std::holds_alternative<bool*>(flag.target)) return false;
      found = true;
    }
  }
  return found;
}

// Null if there is none.
Command* FindCommand(const Commands& commands, std::string_view path) {
  for (const auto& command : commands) {
    if (command->usage().path == path) return command.get();
  }
  return nullptr;
}

bool IsGroup(const Commands& commands, std::string_view path) {
  for (const auto& command : commands) {
    if (command->usage().path.starts_with(std::string(path) + " ")) return true;
  }
  return false;
}

// Flags may appear before, between and after the words of a command's name.
Invocation SplitInvocation(const Commands& commands, const FlagSet& global, bool abbreviations,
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
      if (!complete && (TakesValue(global, argument) || (abbreviations && TakesValue(commands, argument))) &&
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

int Fail(std::string_view message, std::string_view advice) {
  fmt::print(stderr, "Error: {}\n{}\n", Printable(message), advice);
  return kError;
}

int Print(std::string_view text) { return CommandContext(GlobalOptions()).Out(text); }

int Help(const std::string& name, const Commands& commands, const Invocation& invocation) {
  std::string text = ProgramHelp(commands);
  if (!invocation.path.empty()) text = GroupHelp(invocation.path, commands);
  if (Command* const command = FindCommand(commands, invocation.path)) text = CommandHelp(*command);
  return Print(absl::StrReplaceAll(text, {{"\tcairnctl ", "\t" + name + " "}}));
}

int RunCommand(Command& command, const std::vector<std::string>& arguments, GlobalOptions& options,
               FlagSet& flags) {
  const std::string_view path = command.usage().path;
  const absl::Status environment = SetFromEnvironment(
      flags, options.has_etcd_name() ? EtcdEnvironment(options.program, path, kv::Getenv) : kv::Getenv);
  if (!environment.ok()) return Fail(MessageOf(environment), "It comes from an environment variable.");
  command.AddFlags(flags);
  const absl::StatusOr<FlagSet::Parsed> parsed = flags.Parse(arguments);
  if (!parsed.ok()) {
    return Fail(MessageOf(parsed.status()),
                fmt::format("Run '{} {} --help' for usage.", kv::ClientName(options.program), path));
  }
  if (options.has_etcd_name()) flags.JoinRepeated("endpoints");
  CommandContext context(options);
  if (const absl::Status status = CheckTlsPaths(flags); !status.ok()) return context.Fail(status);
  DeduplicateGrpcLog();
  return command.Run(context, *parsed);
}

int Run(kv::ProgramName program, const std::vector<std::string>& arguments) {
  if (program == kv::ProgramName::kEtcdctl && kv::Getenv("ETCDCTL_API") == "2")
    return Fail("cairn does not support etcd's v2 API", "Unset ETCDCTL_API, or set it to 3.");
  const std::string name(kv::ClientName(program));
  const Commands commands = AllCommands(program);
  GlobalOptions options;
  options.program = program;
  BoltFlags bolt;
  FlagSet flags;
  options.AddTo(flags);
  if (program == kv::ProgramName::kEtcdutl) bolt.AddTo(flags);
  const Invocation invocation = SplitInvocation(commands, flags, options.has_etcd_name(), arguments);
  if (invocation.help) return Help(name, commands, invocation);
  if (invocation.version) return Print(VersionText());
  const std::string asked = invocation.PathWith(invocation.unknown.value_or(""));
  if (options.has_etcd_name() && !WhyUnsupported(asked).empty())
    return Fail(fmt::format("cairn does not support '{} {}'", name, asked), WhyUnsupported(asked));
  if (Command* const command = FindCommand(commands, invocation.path))
    return RunCommand(*command, invocation.rest, options, flags);
  if (!invocation.unknown.has_value()) return Help(name, commands, invocation);
  return Fail(fmt::format("unknown command \"{}\" for \"{}{}{}\"", *invocation.unknown, name,
                          invocation.path.empty() ? "" : " ", invocation.path),
              fmt::format("Run '{} --help' for usage.", name));
}

}  // namespace
}  // namespace cairn::ctl

int main(int argc, char** argv) {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // gRPC's threads may still use OpenSSL during exit.
  return cairn::ctl::Run(cairn::kv::ProgramNameOf(argv[0]), {argv + 1, argv + argc});
}
