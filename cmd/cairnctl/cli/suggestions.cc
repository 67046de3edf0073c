#include "cmd/cairnctl/cli/suggestions.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/config/edit_distance.h"

namespace cairn::ctl {
namespace {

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
    return empty() ? "" : fmt::format("Did you mean '{}'?\n", fmt::join(candidates_, "' or '"));
  }

 private:
  const std::string typed_;
  std::size_t best_;
  std::vector<std::string> candidates_;
};

}  // namespace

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
