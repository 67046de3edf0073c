#include <fmt/format.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/kv/key_levels.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLsUsage = {
    .path = "ls",
    .arguments = "[prefix]",
    .summary = "Lists one level of keys, with the number of keys below each entry",
    .details =
        "An entry is a key, marked with a dash, or a prefix up to the next separator. The listing is of one\n"
        "revision, and has the keys that the user may read. Names with spaces or unprintable bytes are "
        "quoted.",
    .examples =
        "cairnctl ls\n"
        "cairnctl ls /app/\n"
        "cairnctl ls /app/ --recursive   as a tree\n"
        "cairnctl ls /app/ -w jsonl      for scripts",
};

// Bounds the recursion. A tree lists the keys below this level without splitting them further.
constexpr std::int64_t kTreeDepthMax = 64;

struct LsFlags {
  bool recursive = false;
  std::int64_t depth = 0;
  std::string separator = "/";
  std::int64_t revision = 0;
  bool prefix_flag = true;

  void AddTo(FlagSet& flags) {
    flags.Add("recursive", &recursive, "draw all levels as a tree", {}, 'r')
        .Add("depth", &depth, "draw a tree of this many levels")
        .Add("separator", &separator, "the text that ends a level")
        .Add("rev", &revision, "the revision to list; 0: the current one")
        .Add("prefix", &prefix_flag, "accepted as by get; the argument is always a prefix");
  }
};

// Prints one level of keys, or a tree of them.
class KeyLister {
 public:
  explicit KeyLister(LsFlags flags) : flags_(std::move(flags)) {}

  absl::Status Run(CommandContext& context, const Arguments& arguments) {
    if (arguments.size() > 1) return BadArguments("ls takes at most one prefix");
    if (flags_.depth < 0 || flags_.revision < 0)
      return BadArguments("--depth and --rev must not be negative");
    json_ = context.options().format.starts_with("json");
    one_object_ = context.options().format == "json";
    hex_ = context.options().hex;
    if (!json_ && context.options().format != "simple")
      return BadFeature("ls supports the output formats simple, json and jsonl");
    flags_.recursive = flags_.recursive || flags_.depth > 0;
    std::string prefix = arguments.empty() ? "" : arguments[0];
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    CAIRN_ASSIGN_OR_RETURN(KeyLevels levels, KeyLevels::Open(context, prefix, flags_.revision));
    if (levels.restricted()) context.Hint("Only the keys that this user may read are listed.\n");
    if (levels.total() == 0 && !one_object_) {
      context.Hint(prefix.empty() ? "There are no keys.\n"
                                  : fmt::format("No key begins with {}.\n", Quoted(prefix)));
      return absl::OkStatus();
    }
    // `ls /app` means `ls /app/`, unless that would hide a key such as /apple.
    if (!prefix.ends_with(flags_.separator)) {
      CAIRN_ASSIGN_OR_RETURN(const std::int64_t below, levels.Count(prefix + flags_.separator));
      if (below == levels.total()) prefix += flags_.separator;
    }
    BufferedOutput out(context);
    if (flags_.recursive && !json_) out.Append(TreeLabel(prefix, levels.total()));
    if (one_object_) out.Append(fmt::format(R"({{"revision":{},"entries":[)", levels.revision()));
    absl::Status status = List(levels, prefix, 1, "", out);
    if (one_object_ && status.ok()) out.Append("]}\n");
    status.Update(out.Flush());
    return status;
  }

 private:
  absl::Status List(KeyLevels& levels, const std::string& prefix, std::int64_t depth,
                    const std::string& margin, BufferedOutput& out) {
    return levels.List(
        prefix, depth < kTreeDepthMax ? flags_.separator : "", [&](const LevelEntry& entry) -> absl::Status {
          if (one_object_ && std::exchange(has_entries_, true)) out.Append(",");
          CAIRN_RETURN_IF_ERROR(out.Write(Line(entry, prefix, margin)));
          if (!flags_.recursive || entry.keys == 0 || depth == flags_.depth) return absl::OkStatus();
          return List(levels, entry.name, depth + 1, margin + (entry.last ? "    " : "│   "), out);
        });
  }

  [[nodiscard]] std::string Line(const LevelEntry& entry, const std::string& prefix,
                                 const std::string& margin) const {
    if (json_) {
      JsonLine line;
      line.Bytes(entry.keys == 0 ? "key" : "prefix", entry.name);
      if (entry.keys > 0) line.Number("keys", entry.keys);
      return one_object_ ? line.Object() : line.Line();
    }
    if (!flags_.recursive)
      return fmt::format("{:>8}  {}\n", entry.keys == 0 ? "-" : std::to_string(entry.keys), Name(entry.name));
    const std::size_t shown_above = prefix.ends_with(flags_.separator) ? prefix.size() : 0;
    return margin + (entry.last ? "└── " : "├── ") + TreeLabel(entry.name.substr(shown_above), entry.keys);
  }

  [[nodiscard]] std::string TreeLabel(std::string_view name, std::int64_t keys) const {
    return keys == 0 ? Name(name) + "\n" : fmt::format("{} ({})\n", Name(name), KeyCount(keys));
  }

  [[nodiscard]] std::string Name(std::string_view name) const {
    if (name.empty()) return Quoted(name);
    return hex_ ? HexBytes(name) : QuotedUnlessPlain(name);
  }

  LsFlags flags_;
  bool json_ = false;
  bool one_object_ = false;
  bool has_entries_ = false;
  bool hex_ = false;
};

absl::Status RunLs(CommandContext& context, const Arguments& arguments, const LsFlags& flags) {
  return KeyLister(flags).Run(context, arguments);
}

}  // namespace

constexpr CliCommand kLsCommand = {kLsUsage, WithFlags<LsFlags, RunLs>};

}  // namespace cairn::ctl
