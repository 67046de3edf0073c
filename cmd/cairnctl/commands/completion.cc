#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/invocation.h"
#include "cmd/cairnctl/commands/kv/key_levels.h"
#include "cmd/cairnctl/contexts/context_file.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Each script passes the unquoted words up to the cursor to `cairnctl completion offer`, and quotes the lines
// that it prints. Keys are other users' text, so no script evaluates an offer. Without one, files are
// offered.

// bash splits COMP_WORDS inside host:port and leaves quotes in, so the script splits the line itself. `kept`
// is the length of the part of the last word that readline does not replace.
constexpr std::string_view kBashCompletion =
    R"sh(# bash completion for cairnctl; made by `cairnctl completion bash`
__cairnctl() {
  local line=${COMP_LINE:0:COMP_POINT} words=() word='' started='' quote='' kept=0 opened=0 i c offer
  for (( i = 0; i < ${#line}; i++ )); do
    c=${line:i:1}
    if [[ -z $quote && $c == [[:space:]] ]]; then
      [[ -z $started ]] || words+=("$word")
      word='' started='' kept=0
      continue
    fi
    started=1
    if [[ $c == "$quote" ]]; then quote=''
    elif [[ -z $quote && $c == [\"\'] ]]; then quote=$c opened=${#word}
    elif [[ $c == \\ && $quote != \' ]]; then i=$((i + 1)); word+=${line:i:1}
    else
      word+=$c
      if [[ -z $quote && $COMP_WORDBREAKS == *"$c"* ]]; then
        kept=${#word}
        [[ $c != @ ]] || kept=$((kept - 1))
      fi
    fi
  done
  COMPREPLY=()
  while IFS= read -r offer; do
    [[ $offer != */ ]] || compopt -o nospace 2>/dev/null
    case $quote in
      # readline would merge a leading quote with the typed one.
      \') offer=${offer:opened}; [[ $offer != \'* ]] || continue; offer=${offer//\'/\'\\\'\'} ;;
      \") offer=${offer:opened}; [[ $offer != *[\"\$\`\\!]* ]] || continue ;;
      *) offer=${offer:kept}; [[ -z $offer ]] || printf -v offer %q "$offer" ;;
    esac
    COMPREPLY+=("$offer")
  done < <(eval "${COMP_WORDS[0]}"' completion offer -- "${words[@]:1}" "$word"' 2>/dev/null)
}
complete -o default -F __cairnctl cairnctl
)sh";

constexpr std::string_view kZshCompletion = R"sh(#compdef cairnctl
# zsh completion for cairnctl; made by `cairnctl completion zsh`
_cairnctl() {
  local -a typed offers
  typed=("${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}")
  offers=(${(f)"$(eval "$words[1]"' completion offer -- "${typed[@]}"' 2>/dev/null)"})
  if (( ! $#offers )); then
    compset -P '--*='
    _files
    return
  fi
  compadd -S '' -- ${(M)offers:#*/}
  compadd -- ${offers:#*/}
  return 0
}
if [[ $funcstack[1] == _cairnctl ]]; then _cairnctl; else compdef _cairnctl cairnctl; fi
)sh";

constexpr std::string_view kFishCompletion =
    R"sh(# fish completion for cairnctl; made by `cairnctl completion fish`
function __cairnctl
    set -l words (commandline -opc)
    set -l word (commandline -ct | string unescape)
    set -l program (string replace -r '^~/' ~/ -- $words[1])
    set -e words[1]
    $program completion offer -- $words "$word" 2>/dev/null | string match -r '.+'
    or __fish_complete_path "$word"
end
complete -c cairnctl -f -a '(__cairnctl)'
)sh";

constexpr std::pair<std::string_view, std::string_view> kCompletionScripts[] = {
    {"bash", kBashCompletion}, {"zsh", kZshCompletion}, {"fish", kFishCompletion}};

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
