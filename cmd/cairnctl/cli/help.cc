#include "cmd/cairnctl/cli/help.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/config/flag_syntax.h"
#include "raft/base/join_text.h"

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

// What other tools, or other groups of commands, call the same thing.
constexpr std::pair<std::string_view, std::string_view> kCommandSynonyms[] = {{"rm", "del"},
                                                                              {"delete", "del"},
                                                                              {"remove", "del"},
                                                                              {"set", "put"},
                                                                              {"write", "put"},
                                                                              {"create", "put"},
                                                                              {"cat", "get"},
                                                                              {"read", "get"},
                                                                              {"show", "get"},
                                                                              {"list", "ls"},
                                                                              {"keys", "ls"},
                                                                              {"tree", "ls"},
                                                                              {"dump", "export"},
                                                                              {"load", "import"},
                                                                              {"log", "history"},
                                                                              {"revert", "undo"},
                                                                              {"rollback", "undo"},
                                                                              {"status", "endpoint status"},
                                                                              {"status", "cluster status"},
                                                                              {"status", "doctor"},
                                                                              {"backup", "snapshot save"},
                                                                              {"config", "context list"},
                                                                              {"ls", "list"},
                                                                              {"rm", "remove"},
                                                                              {"rm", "delete"},
                                                                              {"delete", "remove"},
                                                                              {"remove", "delete"},
                                                                              {"create", "add"},
                                                                              {"start", "up"},
                                                                              {"stop", "down"},
                                                                              {"ttl", "timetolive"}};

// Keeps the candidates whose names are closest to the typed word.
class NearestNames {
 public:
  explicit NearestNames(std::string_view typed)
      : typed_(absl::AsciiStrToLower(std::string(typed))), best_(typed.size() > 5 ? 2 : 1) {}

  void Consider(std::string_view name, std::string_view candidate) {
    std::size_t distance = kv::EditDistance(typed_, name);
    // Swapped letters, an abbreviation and a name that is spelled out each count as one mistake.
    const bool same_start =
        std::min(name.size(), typed_.size()) >= 3 && (name.starts_with(typed_) || typed_.starts_with(name));
    if (distance > 1 && (same_start || std::ranges::is_permutation(typed_, name))) distance = 1;
    if (distance > best_) return;
    if (distance < std::exchange(best_, distance)) candidates_.clear();
    if (std::ranges::count(candidates_, candidate) == 0) candidates_.emplace_back(candidate);
  }

  [[nodiscard]] bool empty() const { return candidates_.empty(); }
  [[nodiscard]] std::string Question() const {
    return empty() ? "" : fmt::format("Did you mean '{}'?\n", JoinText(candidates_, "' or '"));
  }

 private:
  const std::string typed_;
  std::size_t best_;
  std::vector<std::string> candidates_;
};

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
  const std::string words =
      usage.arguments.starts_with("-- ")
          ? fmt::format(" [flags] {}", usage.arguments)
          : fmt::format("{}{} [flags]", usage.arguments.empty() ? "" : " ", usage.arguments);
  std::string out =
      fmt::format("NAME:\n\t{0} - {1}\n\nUSAGE:\n\tcairnctl {0}{2}\n", usage.path, usage.summary, words);
  if (!usage.details.empty()) out += "\nDESCRIPTION:\n" + Indented(usage.details);
  out += "\nEXAMPLES:\n" + Indented(usage.examples);
  FlagSet own;
  command.bind(own);
  if (!own.flags().empty()) out += "\nOPTIONS:\n" + FlagLines(own);
  return out + "\nGLOBAL OPTIONS:\n" + GlobalFlagLines();
}

std::string SuggestCommand(CliCommands commands, const Invocation& invocation) {
  NearestNames nearest(*invocation.unknown);
  for (const auto& [synonym, name] : kCommandSynonyms) {
    const std::string path = invocation.PathWith(std::string(name));
    if (synonym == *invocation.unknown && FindCommand(commands, path) != nullptr)
      nearest.Consider(synonym, path);
  }
  if (!nearest.empty()) return nearest.Question();
  for (const std::string& word : NextWords(commands, invocation.path))
    nearest.Consider(word, invocation.PathWith(word));
  if (!nearest.empty()) return nearest.Question();
  // The group may be missing or wrong, as in `health` for `endpoint health`.
  for (const CliCommand* command : commands) {
    const std::string_view path = command->usage.path;
    nearest.Consider(path.substr(path.rfind(' ') + 1), path);
  }
  return nearest.Question();
}

std::string SuggestFlag(const FlagSet& flags, std::string_view typed) {
  if (typed.empty()) return "";
  NearestNames nearest(typed);
  for (const FlagSet::Flag& flag : flags.flags()) {
    nearest.Consider(flag.name, "--" + flag.name);
    if (typed.size() == 1 && absl::ascii_tolower(typed[0]) == flag.short_name)
      nearest.Consider(typed, "--" + flag.name);
  }
  if (typed == "o" || typed == "output" || typed == "format") nearest.Consider(typed, "--write-out");
  return nearest.Question();
}

}  // namespace cairn::ctl
