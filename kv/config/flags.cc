#include "kv/config/flags.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <limits>
#include <optional>
#include <utility>

#include "kv/config/config_file.h"
#include "kv/config/flag_syntax.h"
#include "kv/config/settings_text.h"
#include "kv/config/urls.h"
#include "raft/base/assert.h"
#include "raft/base/join_text.h"
#include "raft/base/saved_text.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

struct FeatureGate {
  std::string_view name;
  std::string_view behaviour;            // What cairn does, whatever the gate's value.
  std::optional<bool> unsupported = {};  // The value that cairn cannot honour.
};

// The gates of etcd 3.6 and 3.7.
constexpr auto kFeatureGates = std::to_array<FeatureGate>({
    {"AllAlpha", "SetMemberLocalAddr is not implemented, and the other gates are not needed", true},
    {"AllBeta", "these gates tune etcd's internals"},
    {"CompactHashCheck", "members always compare their state digests every second"},
    {"FastLeaseKeepAlive", "it tunes etcd's internals"},
    {"InitialCorruptCheck", "members compare their state digests every second while they serve, not before"},
    {"LeaseCheckpoint", "leases always keep their remaining time across leader changes", false},
    {"LeaseCheckpointPersist", "leases always keep their remaining time across restarts", false},
    {"PriorityRequest", "lease renewals and expiry always have priority", false},
    {"SetMemberLocalAddr",
     "the routing table selects the source address for peers, so firewalls and peer certificates must allow "
     "that one",
     true},
    {"StopGRPCServiceOnDefrag", "defragmentation does not block requests"},
    {"TxnModeWriteWithSharedBuffer", "it tunes etcd's internals"},
});

// etcd accepts negative durations, and mostly takes them as 0.
std::optional<std::int64_t> SignedMilliseconds(std::string_view text) {
  if (!text.starts_with('-')) return ParseMilliseconds(text);
  return ParseMilliseconds(text.substr(1)) ? std::optional<std::int64_t>(0) : std::nullopt;
}

}  // namespace

void ExplainFeatureGates(std::string_view list, std::vector<std::string>& notices,
                         std::vector<std::string>& warnings) {
  for (const std::string& entry : SplitAtCommas(list)) {
    std::pair<std::string, std::string> parts = absl::StrSplit(entry, absl::MaxSplits('=', 1));
    absl::StripAsciiWhitespace(&parts.first);
    absl::StripAsciiWhitespace(&parts.second);
    const auto gate = std::ranges::find(kFeatureGates, std::string_view(parts.first), &FeatureGate::name);
    const std::optional<bool> value = ParseSwitch(parts.second);
    if (!value) {
      warnings.push_back(
          fmt::format("--feature-gates: ignoring '{}', which is not NAME=true or NAME=false", entry));
    } else if (gate == kFeatureGates.end()) {
      warnings.push_back(
          fmt::format("--feature-gates: cairn cannot honour {}: it is not a gate of etcd 3.6 or 3.7", entry));
    } else if (value == gate->unsupported) {
      warnings.push_back(fmt::format("--feature-gates: cairn cannot honour {}: {}", entry, gate->behaviour));
    } else {
      notices.push_back(
          fmt::format("--feature-gates: {} has no effect in cairn: {}", entry, gate->behaviour));
    }
  }
}

namespace {

constexpr std::string_view kEnvironmentPrefix = "ETCD_";
// The member reads this variable, and its _FILE form beside a --config-file (kv/node/node_auth.h).
constexpr std::string_view kPasswordVariable = "ETCD_ROOT_PASSWORD";

// Go reads a number with a leading zero as octal, in flags and in YAML.
std::optional<std::int64_t> ParseLeadingZeroOctal(const std::string& text) {
  return text.size() > 1 && text.front() == '0' ? ParseNumber("0o" + text) : std::nullopt;
}

// Empty if it is unset.
std::string VariableOf(Environment environment, std::string_view name) {
  const auto found = std::ranges::find(environment, name, &Environment::value_type::first);
  return found == environment.end() ? "" : found->second;
}

// As in Bitnami's image, the file that NAME_FILE names takes precedence. Nullopt if the value is empty.
std::optional<bool> SwitchVariable(Environment environment, const std::string& name) {
  std::string text = VariableOf(environment, name);
  if (const std::string file = VariableOf(environment, name + "_FILE"); !file.empty()) {
    if (const absl::StatusOr<std::string> bytes = ReadSettingsFile(file); bytes.ok())
      text = DecodeText(*bytes).value_or(text);
  }
  text = absl::AsciiStrToLower(std::string(TrimQuotes(text)));
  if (text.empty()) return std::nullopt;
  return text == "yes" || text == "true" || text == "1";
}

// The variable's name without its prefix, spelt like a flag.
std::string FlagOfVariable(const std::string& variable) {
  return absl::StrReplaceAll(absl::AsciiStrToLower(variable.substr(variable.find('_') + 1)), {{"_", "-"}});
}

}  // namespace

std::string EnvironmentName(std::string_view flag) {
  std::string name(kEnvironmentPrefix);
  std::transform(flag.begin(), flag.end(), std::back_inserter(name), [](char c) {
    return c == '-' ? '_' : (c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c);
  });
  return name;
}

std::string_view NearestFlag(std::string_view name) {
  // Retired names such as --v are short enough to match any typo.
  const auto distance = [&](const FlagSpec& flag) {
    return flag.kind == FlagKind::kRetired ? std::numeric_limits<std::size_t>::max()
                                           : EditDistance(flag.name, name);
  };
  const auto table = FlagTable();
  return std::min_element(table.begin(), table.end(),
                          [&](const FlagSpec& a, const FlagSpec& b) { return distance(a) < distance(b); })
      ->name;
}

std::string HelpText() {
  std::string text =
      "Usage: cairnd [flags]\n\n"
      "A node of cairn: a replicated key-value store that etcd clients talk to. Without flags it is a "
      "cluster\n"
      "of one on 127.0.0.1:2379. Each flag can be given in the environment, too: --data-dir as "
      "ETCD_DATA_DIR.\n\n";
  std::string ignored;
  for (const FlagSpec& flag : FlagTable()) {
    switch (flag.kind) {
      case FlagKind::kIgnored:
      case FlagKind::kIgnoredSwitch:
      case FlagKind::kRetired:
        ignored += fmt::format("{}--{}", ignored.empty() ? "" : " ", flag.name);
        break;
      case FlagKind::kRejected:
        break;
      case FlagKind::kAlias:
        text += fmt::format("  {:<50} older name of --{}\n", fmt::format("--{}", flag.name), flag.help);
        break;
      default:
        text += fmt::format("  {:<50} {}", fmt::format("--{} {}", flag.name, flag.placeholder), flag.help);
        text += flag.fallback.empty() ? "\n" : fmt::format(" ({})\n", flag.fallback);
    }
  }
  return text + "\nFlags of etcd that are accepted and ignored:\n" + ignored + "\n";
}

std::string FlagValues::Text(std::string_view flag, std::string_view fallback) const {
  const auto found = values_.find(flag);
  return found == values_.end() ? std::string(fallback) : found->second;
}

bool FlagValues::Switch(std::string_view flag, bool fallback) const {
  return ParseSwitch(Text(flag, "")).value_or(fallback);
}

std::int64_t FlagValues::Number(std::string_view flag, std::int64_t fallback) const {
  if (!Has(flag)) return fallback;
  const std::optional<std::int64_t> number = ParseNumber(Text(flag, ""));
  CAIRN_ASSERT(number.has_value(), "--{} was checked when it was parsed", flag);
  return *number;
}

std::int64_t FlagValues::Milliseconds(std::string_view flag, std::int64_t fallback) const {
  if (!Has(flag)) return fallback;
  const std::optional<std::int64_t> milliseconds = SignedMilliseconds(Text(flag, ""));
  CAIRN_ASSERT(milliseconds.has_value(), "--{} was checked when it was parsed", flag);
  return *milliseconds;
}

class FlagParser {
 public:
  absl::Status ParseArguments(std::span<const std::string> arguments) {
    for (FlagScanner scanner(arguments, FlagDialect::kServer); scanner.Next();) {
      const std::string_view argument = scanner.argument();
      if (argument == "--" && scanner.rest().empty()) break;
      if (!scanner.is_flag()) {
        return absl::InvalidArgumentError(fmt::format("'{}' is not a flag; see cairnd --help", argument));
      }
      const std::string_view name = scanner.name();
      const FlagSpec* const flag = FindFlag(name == "h" ? "help" : name);
      if (flag == nullptr) {
        return absl::InvalidArgumentError(fmt::format(
            "there is no flag --{}; did you mean --{}? See cairnd --help", name, NearestFlag(name)));
      }
      const std::optional<std::string_view> given = scanner.TakeValue(flag->value_optional());
      if (!given) return absl::InvalidArgumentError(fmt::format("--{} needs a value", name));
      std::string value(*given);
      if (!scanner.has_inline_value()) NoteSwallowedFlag(value, name);
      if (flag->kind == FlagKind::kList) {
        if (value.empty()) value = "*";
        if (result_.Has(flag->name)) value.insert(0, result_.Text(flag->name, "") + ",");
      } else if (result_.Text(flag->name, value) != value) {
        result_.notices_.push_back(fmt::format("--{} is repeated; the last value counts", flag->name));
      }
      CAIRN_RETURN_IF_ERROR(Set(*flag, std::move(value), fmt::format("--{}", flag->name)));
    }
    return absl::OkStatus();
  }

  absl::Status ParseEnvironment(Environment environment) {
    for (const auto& [variable, value] : environment) {
      // As in etcd, an empty variable counts as unset.
      if (!variable.starts_with(kEnvironmentPrefix) || value.empty() || variable == kPasswordVariable)
        continue;
      const auto table = FlagTable();
      const auto flag = std::find_if(table.begin(), table.end(), [&](const FlagSpec& each) {
        return EnvironmentName(each.name) == variable;
      });
      // These two flags are commands, not settings. ETCD_VERSION usually names a release to download.
      if (flag != table.end() && (flag->name == "version" || flag->name == "help")) continue;
      // Not an error: the variable may belong to etcdctl, a test script or a later version.
      if (flag == table.end()) {
        result_.warnings_.push_back(fmt::format("the environment variable {} matches no flag", variable));
        NoteIgnored(environment, variable, "matches no flag");
      } else if (result_.Has(flag->name)) {
        result_.notices_.push_back(
            fmt::format("the environment variable {} is overridden by --{}", variable, flag->name));
        NoteIgnored(environment, variable, fmt::format("is overridden by --{}", flag->name));
      } else {
        CAIRN_RETURN_IF_ERROR(Set(*flag, value, variable));
      }
    }
    return absl::OkStatus();
  }

  // Call it after each source of flags, so that the command line still overrides the environment.
  absl::Status ResolveAliases() {
    for (const FlagSpec& flag : FlagTable()) {
      if (flag.kind != FlagKind::kAlias) continue;
      auto given = result_.values_.extract(std::string(flag.name));
      if (given.empty()) continue;
      const FlagSpec* const target = FindFlag(flag.help);
      CAIRN_ASSERT(target != nullptr, "--{} is an alias of an unknown flag", flag.name);
      if (result_.Has(target->name)) {
        result_.notices_.push_back(fmt::format("--{} is overridden by --{}", flag.name, target->name));
        continue;
      }
      CAIRN_RETURN_IF_ERROR(Set(*target, std::move(given.mapped()), fmt::format("--{}", flag.name)));
    }
    return absl::OkStatus();
  }

  // Empty if there is none to read.
  [[nodiscard]] std::string ConfigFilePath(Environment environment) const {
    if (result_.Switch("help") || result_.Switch("version")) return "";
    const std::string path = result_.Text("config-file", "");
    return path.empty() ? VariableOf(environment, "ETCD_CONFIG_FILE") : path;
  }

  // As in etcd, the file is the only source.
  absl::Status ReplaceWithFile(const std::string& path, Environment environment, const ConfigSource& read) {
    CAIRN_ASSIGN_OR_RETURN(const std::string text, read(path));
    CAIRN_ASSIGN_OR_RETURN(ConfigFile file, ParseConfigFile(text));
    const FlagValues replaced = std::exchange(result_, {});
    result_.ignored_ = replaced.ignored_;
    const std::string beside = "is ignored beside " + path;
    std::vector<std::string> ignored;
    for (const auto& [name, value] : replaced.values_) {
      if (name == "config-file") continue;
      ignored.push_back("--" + name);
      result_.ignored_.push_back(
          {.name = name, .value = value, .reason = fmt::format("--{} {}", name, beside)});
    }
    for (const auto& [variable, value] : environment) {
      if (!variable.starts_with(kEnvironmentPrefix) || variable == "ETCD_CONFIG_FILE" || value.empty() ||
          variable.starts_with(kPasswordVariable))
        continue;
      ignored.push_back(variable);
      NoteIgnored(environment, variable, beside);
    }
    for (IgnoredSetting& each : result_.ignored_) each.is_beside_file = true;
    for (IgnoredSetting& each : file.ignored) {
      each.reason = fmt::format("{}: {}", path, each.reason);
      result_.ignored_.push_back(std::move(each));
    }
    if (file.settings.empty()) file.warnings.emplace_back("the file has no settings; using the defaults");
    for (const std::string& warning : file.warnings)
      result_.warnings_.push_back(fmt::format("{}: {}", path, warning));
    if (!ignored.empty()) {
      result_.warnings_.push_back(
          fmt::format("all settings come from {}; ignoring {}", path, JoinText(ignored, ", ")));
    }
    for (auto& [name, setting] : file.settings) {
      CAIRN_RETURN_IF_ERROR(
          Set(*FindFlag(name), std::move(setting.value), fmt::format("{} (line {})", name, setting.line)));
    }
    return absl::OkStatus();
  }

  FlagValues Finish(Environment environment) && {
    for (const auto& [variable, value] : environment) {
      if (variable.starts_with("CAIRN_") || variable.starts_with("CAIRND_"))
        NoteIgnored(environment, variable, "lacks the prefix ETCD_");
    }
    const std::string password(kPasswordVariable);
    result_.has_password_variable_ =
        !VariableOf(environment, password).empty() || !VariableOf(environment, password + "_FILE").empty();
    result_.allows_open_store_ = SwitchVariable(environment, "ALLOW_NONE_AUTHENTICATION");
    // An empty cluster token is significant, because member IDs are derived from it.
    std::erase_if(result_.values_, [](const auto& flag) {
      return flag.second.empty() && flag.first != "initial-cluster-token";
    });
    ExplainFeatureGates(result_.Text("feature-gates", ""), result_.notices_, result_.warnings_);
    return std::move(result_);
  }

 private:
  // An unquoted variable that is empty makes a flag take the next one as its value.
  void NoteSwallowedFlag(const std::string& value, std::string_view taken_by) {
    FlagScanner scanner(std::span(&value, 1), FlagDialect::kServer);
    if (!scanner.Next() || !scanner.is_flag() || FindFlag(scanner.name()) == nullptr) return;
    const std::string name(scanner.name());
    const std::string reason =
        fmt::format("--{} is taken as the value of --{}, not as a flag", name, taken_by);
    result_.warnings_.push_back(reason);
    result_.ignored_.push_back(
        {.name = name, .value = std::string(scanner.TakeValue(true).value_or("")), .reason = reason});
  }

  void NoteIgnored(Environment environment, const std::string& variable, std::string_view why) {
    // Bitnami's image reads a switch from the file that NAME_FILE names.
    const std::string of_file = variable.ends_with("_FILE") ? variable.substr(0, variable.rfind('_')) : "";
    const FlagSpec* const flag = FindFlag(FlagOfVariable(of_file));
    if (flag != nullptr && flag->is_switch() && SwitchVariable(environment, of_file) == false) return;
    result_.ignored_.push_back({.name = FlagOfVariable(variable),
                                .value = VariableOf(environment, variable),
                                .reason = fmt::format("the environment variable {} {}", variable, why)});
  }

  absl::Status Set(const FlagSpec& flag, std::string value, std::string_view given_as) {
    const auto invalid = [&](std::string_view what) {
      return absl::InvalidArgumentError(fmt::format("{} is '{}', which is not {}", given_as, value, what));
    };
    if (flag.is_switch() && !ParseSwitch(value)) return invalid("true or false");
    switch (flag.kind) {
      case FlagKind::kNumber:
        if (!ParseNumber(value)) return invalid("a whole number");
        if (const auto octal = ParseLeadingZeroOctal(value); octal && octal != ParseNumber(value)) {
          result_.warnings_.push_back(
              fmt::format("{} is {}, read as decimal; etcd reads it as octal, {}", given_as, value, *octal));
        }
        break;
      case FlagKind::kDuration:
        if (!SignedMilliseconds(value)) return invalid("a duration such as 10m or 1.5s");
        break;
      case FlagKind::kIgnored:
      case FlagKind::kIgnoredSwitch:
      case FlagKind::kRetired:
        if (!result_.Has(flag.name)) {
          result_.notices_.push_back(
              fmt::format("{} is accepted for etcd compatibility and has no effect", given_as));
        }
        break;
      case FlagKind::kRejected:
      case FlagKind::kText:
      case FlagKind::kList:
      case FlagKind::kSwitch:
      case FlagKind::kAlias:  // ResolveAliases() validates it as the target flag.
        break;
    }
    result_.values_.insert_or_assign(std::string(flag.name), std::move(value));
    return absl::OkStatus();
  }

  FlagValues result_;
};

absl::StatusOr<FlagValues> ParseFlags(std::span<const std::string> arguments, Environment environment,
                                      const ConfigSource& read) {
  if (!arguments.empty() && (arguments[0] == "grpc-proxy" || arguments[0] == "gateway")) {
    return absl::InvalidArgumentError(
        fmt::format("cairn does not include etcd's {}; run it with etcd's own program in front of cairn, or "
                    "give clients the members' URLs",
                    arguments[0]));
  }
  FlagParser parser;
  CAIRN_RETURN_IF_ERROR(parser.ParseArguments(arguments));
  CAIRN_RETURN_IF_ERROR(parser.ResolveAliases());
  if (const std::string path = parser.ConfigFilePath(environment); path.empty()) {
    CAIRN_RETURN_IF_ERROR(parser.ParseEnvironment(environment));
  } else {
    CAIRN_RETURN_IF_ERROR(Annotate(parser.ReplaceWithFile(path, environment, read), "--config-file " + path));
  }
  CAIRN_RETURN_IF_ERROR(parser.ResolveAliases());
  return std::move(parser).Finish(environment);
}

}  // namespace cairn::kv
