#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "cmd/cairnctl/cli/completion_scripts.h"
#include "cmd/cairnctl/cli/invocation.h"
#include "cmd/cairnctl/commands/kv/key_levels.h"
#include "cmd/cairnctl/contexts/context_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kCompletionUsage = {
    .path = "completion",
    .arguments = "<bash|zsh|fish>",
    .summary = "Prints a script that completes commands, flags, contexts and keys",
    .details =
        "Keys come from the cluster that the command would use, one level at a time. Completion never asks\n"
        "for a password; it reads CAIRNCTL_PASSWORD.",
    .examples =
        "source <(cairnctl completion bash)   in ~/.bashrc\n"
        "source <(cairnctl completion zsh)    in ~/.zshrc, after compinit\n"
        "cairnctl completion fish | source    in ~/.config/fish/config.fish",
};

constexpr std::size_t kOfferedKeysMax = 1000;
constexpr std::chrono::seconds kOfferTimeout{2};

// Finds the words that may stand at the cursor.
class Completer {
 public:
  using Offers = std::vector<std::string>;

  // `flags` are the global flags of `context`. The typed words are parsed into them, so that they select the
  // cluster as they will when the command runs.
  Completer(CommandContext& context, FlagSet& flags)
      : context_(context), flags_(flags), commands_(AllCommands(context.options().program)) {}

  // The result may include words that do not begin with `word`.
  Offers Complete(const std::vector<std::string>& before, const std::string& word) {
    const Invocation invocation =
        SplitInvocation(commands_, flags_, context_.options().has_etcd_name(), before);
    const CliCommand* const command = FindCommand(commands_, invocation.path);
    if (command != nullptr) command->bind(flags_);
    if (std::ranges::count(before, "--") > 0) return {};
    if (const FlagSet::Flag* flag = before.empty() ? nullptr : flags_.FindWithValue(before.back()))
      return ValuesOf(*flag);
    if (word.starts_with('-')) return Flags(word);
    const absl::StatusOr<FlagSet::Parsed> parsed = flags_.Parse(invocation.rest);
    if (!parsed.ok() || !parsed->arguments.empty()) return {};
    Offers subcommands = NextWords(commands_, invocation.path);
    if (command == nullptr || !subcommands.empty()) return subcommands;
    return FirstArguments(command->usage, word);
  }

 private:
  static Offers ContextNames() {
    const ContextFile file = ContextFile::Load().value_or(ContextFile());
    Offers names;
    for (const auto& context : file.contexts) names.push_back(context.first);
    return names;
  }

  static Offers ValuesOf(const FlagSet::Flag& flag) {
    return flag.name == "context" ? ContextNames() : flag.values;
  }

  [[nodiscard]] Offers Flags(const std::string& word) const {
    Offers offers = {"--help"};
    for (const FlagSet::Flag& flag : flags_.flags()) offers.push_back("--" + flag.name);
    const std::string name = word.substr(0, word.find('='));
    if (const FlagSet::Flag* flag = flags_.FindWithValue(name); flag != nullptr && name != word) {
      for (const std::string& value : ValuesOf(*flag)) offers.push_back(fmt::format("{}={}", name, value));
    }
    return offers;
  }

  Offers FirstArguments(const Usage& usage, const std::string& word) {
    if (usage.arguments.empty()) return {};
    const std::string_view name = usage.arguments.substr(1);
    if (name.starts_with("context")) return ContextNames();
    Offers offers;
    if (name.starts_with("key") || name.starts_with("prefix")) {
      // Offering the word itself keeps the shell from extending it to what only the first keys have in
      // common.
      if (!AddKeys(word, offers).ok() && !offers.empty()) offers.push_back(word);
    } else if (usage.path == kCompletionUsage.path) {
      for (const auto& script : kCompletionScripts) offers.emplace_back(script.first);
    }
    return offers;
  }

  absl::Status AddKeys(const std::string& word, Offers& offers) {
    const auto deadline = std::chrono::steady_clock::now() + kOfferTimeout;
    if (!flags_.IsSet("command-timeout"))
      CAIRN_RETURN_IF_ERROR(flags_.Set("command-timeout", DurationText(kOfferTimeout)));
    context_.NeverPrompt();
    CAIRN_RETURN_IF_ERROR(context_.PrepareClient());
    CAIRN_ASSIGN_OR_RETURN(KeyLevels levels, KeyLevels::Open(context_, word));
    return levels.List(word, "/", [&](const LevelEntry& entry) {
      offers.push_back(entry.name);
      const bool enough = offers.size() == kOfferedKeysMax || std::chrono::steady_clock::now() > deadline;
      return enough && !entry.last ? absl::CancelledError() : absl::OkStatus();
    });
  }

  CommandContext& context_;
  FlagSet& flags_;
  const CliCommands commands_;
};

absl::Status OfferCompletions(CommandContext& context, const std::vector<std::string>& before,
                              const std::string& word) {
  std::string lines;
  for (const std::string& offer : Completer(context, context.flags()).Complete(before, word)) {
    if (offer.starts_with(word) && Printable(offer) == offer) lines.append(offer).push_back('\n');
  }
  return context.Write(lines);
}

absl::Status RunCompletion(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() > 1 && arguments[0] == "offer")
    return OfferCompletions(context, {arguments.begin() + 1, arguments.end() - 1}, arguments.back());
  const std::string name(kv::ClientName(context.options().program));
  for (const auto& [shell, script] : kCompletionScripts) {
    if (arguments.size() == 1 && arguments[0] == shell)
      return context.Write(absl::StrReplaceAll(std::string(script), {{"cairnctl", name}}));
  }
  return BadArguments("completion command needs 1 argument: bash, zsh or fish");
}

}  // namespace

constexpr CliCommand kCompletionCommand = {kCompletionUsage, WithoutFlags<RunCompletion>};

}  // namespace cairn::ctl
