#include "cmd/cairnctl/cli/help.h"

#include <fmt/format.h>

#include <algorithm>

namespace cairn::ctl {
namespace {

std::string Indented(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    out += '\t' + std::string(text.substr(0, end)) + '\n';
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return out;
}

std::string FlagLines(const FlagSet& set) {
  std::vector<std::pair<std::string, std::string>> lines;
  std::size_t width = 0;
  for (const FlagSet::Flag& flag : set.flags()) {
    const std::string name = flag.short_name == 0 ? fmt::format("      --{}", flag.name)
                                                  : fmt::format("  -{}, --{}", flag.short_name, flag.name);
    const bool text = std::holds_alternative<std::string*>(flag.target);
    lines.emplace_back(fmt::format(fmt::runtime(text ? "{}=\"{}\"" : "{}={}"), name, flag.default_text),
                       flag.help);
    width = std::max(width, lines.back().first.size());
  }
  std::string out;
  for (const auto& [left, right] : lines) out += fmt::format("{:<{}}  {}\n", left, width, right);
  return out;
}

std::string GlobalFlagLines() {
  GlobalOptions options;
  FlagSet set;
  options.AddTo(set);
  return FlagLines(set);
}

std::string CommandLines(std::string_view group, CliCommands commands) {
  std::string out;
  for (const CliCommand* command : commands) {
    const Usage& usage = command->usage;
    if (usage.path.substr(0, usage.path.find(' ')) == group)
      out += fmt::format("\t{:<22}  {}\n", usage.path, usage.summary);
  }
  return out;
}

std::string SectionLines(CliCommands commands) {
  std::string out;
  for (const HelpSection& section : HelpSections()) {
    std::string lines;
    for (const std::string_view word : section.words) lines += CommandLines(word, commands);
    if (!lines.empty()) out += fmt::format("\n{}:\n{}", section.title, lines);
  }
  return out;
}

}  // namespace

std::string ProgramHelp(CliCommands commands) {
  return fmt::format(
      "NAME:\n\tcairnctl - a command-line client for cairn, and for etcd v3\n\n"
      "USAGE:\n\tcairnctl <command> [arguments] [flags]\n"
      "\tcairnctl <command> --help      arguments, flags and examples of a command\n"
      "\tcairnctl --version\n\n"
      "COMMANDS:\n{}"
      "\nOPTIONS:\n{}"
      "\nEach option can be set by an environment variable, too: CAIRNCTL_ENDPOINTS or ETCDCTL_ENDPOINTS, "
      "and so on.\n",
      SectionLines(commands), GlobalFlagLines());
}

std::string GroupHelp(std::string_view group, CliCommands commands) {
  return fmt::format("USAGE:\n\tcairnctl {} <subcommand> [flags]\n\nCOMMANDS:\n{}", group,
                     CommandLines(group, commands));
}

std::string CommandHelp(const CliCommand& command) {
  const Usage& usage = command.usage;
  std::string out =
      fmt::format("NAME:\n\t{} - {}\n\nUSAGE:\n\tcairnctl {}{}{} [flags]\n", usage.path, usage.summary,
                  usage.path, usage.arguments.empty() ? "" : " ", usage.arguments);
  if (!usage.details.empty()) out += "\nDESCRIPTION:\n" + Indented(usage.details);
  out += "\nEXAMPLES:\n" + Indented(usage.examples);
  FlagSet own;
  command.bind(own);
  if (!own.flags().empty()) out += "\nOPTIONS:\n" + FlagLines(own);
  return out + "\nGLOBAL OPTIONS:\n" + GlobalFlagLines();
}

}  // namespace cairn::ctl
