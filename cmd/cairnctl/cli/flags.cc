#include "cmd/cairnctl/cli/flags.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "cmd/cairnctl/cli/ttl.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/flag_syntax.h"
#include "raft/base/assert.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

absl::Status FlagError(const std::string& message) { return absl::InvalidArgumentError(message); }

absl::Status BadValue(const FlagSet::Flag& flag, std::string_view value, std::string_view expected) {
  return FlagError(
      fmt::format("invalid argument \"{}\" for \"--{}\": expected {}", value, flag.name, expected));
}

std::string TargetText(const FlagSet::Target& target) {
  if (const auto* value = std::get_if<bool*>(&target)) return **value ? "true" : "false";
  if (const auto* value = std::get_if<std::int64_t*>(&target)) return std::to_string(**value);
  if (const auto* value = std::get_if<std::string*>(&target)) return **value;
  if (const auto* value = std::get_if<std::chrono::seconds*>(&target))
    return std::to_string((*value)->count());
  return DurationText(**std::get_if<std::chrono::milliseconds*>(&target));
}

}  // namespace

std::string FlagSet::Flag::Text() const { return TargetText(target); }

FlagSet& FlagSet::Add(std::string name, Target target, std::string help, std::vector<std::string> values,
                      char short_name) {
  CAIRN_ASSERT(Find(name) == nullptr, "flag {} is declared twice", name);
  std::string default_text = TargetText(target);
  flags_.push_back({.name = std::move(name),
                    .short_name = short_name,
                    .target = target,
                    .help = std::move(help),
                    .default_text = std::move(default_text),
                    .values = std::move(values),
                    .set = false});
  return *this;
}

FlagSet::Flag* FlagSet::Find(std::string_view name) {
  for (Flag& flag : flags_) {
    if (flag.name == name) return &flag;
  }
  return nullptr;
}

absl::StatusOr<FlagSet::Flag*> FlagSet::FindShort(char name, std::string_view group) {
  for (Flag& flag : flags_) {
    if (flag.short_name == name) return &flag;
  }
  unknown_ = group.substr(1);
  return FlagError(fmt::format("unknown shorthand flag: '{}' in {}", name, group));
}

absl::Status FlagSet::Assign(Flag& flag, std::string_view value) {
  flag.set = true;
  if (auto* target = std::get_if<bool*>(&flag.target)) {
    const std::optional<bool> on = kv::ParseSwitch(value);
    if (!on) return BadValue(flag, value, "true or false");
    **target = *on;
    return absl::OkStatus();
  }
  if (auto* target = std::get_if<std::int64_t*>(&flag.target)) {
    const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), **target);
    const bool all = error == std::errc() && end == value.data() + value.size();
    return all ? absl::OkStatus() : BadValue(flag, value, "a whole number");
  }
  if (auto* target = std::get_if<std::string*>(&flag.target)) {
    **target = std::string(value);
    return absl::OkStatus();
  }
  if (auto* target = std::get_if<std::chrono::seconds*>(&flag.target)) {
    const std::optional<std::chrono::seconds> ttl = ParseTtl(value);
    if (!ttl) return BadValue(flag, value, kTtlForms);
    **target = *ttl;
    return absl::OkStatus();
  }
  const std::optional<std::int64_t> time = kv::ParseMilliseconds(value, kv::FlagDialect::kClient);
  if (!time) return BadValue(flag, value, "a time such as 5s or 250ms");
  **std::get_if<std::chrono::milliseconds*>(&flag.target) = std::chrono::milliseconds(*time);
  return absl::OkStatus();
}

absl::Status FlagSet::Set(std::string_view name, std::string_view value) {
  Flag* flag = Find(name);
  CAIRN_ASSERT(flag != nullptr, "no flag {}", name);
  return Assign(*flag, value);
}

bool FlagSet::IsTyped(std::string_view name) const {
  return std::ranges::any_of(flags_,
                             [name](const Flag& flag) { return flag.name == name && !flag.given.empty(); });
}

void FlagSet::UnsetUnlessTyped(std::string_view name) {
  Flag* flag = Find(name);
  if (flag == nullptr || !flag->given.empty()) return;
  const absl::Status status = Assign(*flag, flag->default_text);
  CAIRN_ASSERT(status.ok(), "the default of {} is invalid", name);
  flag->set = false;
}

void FlagSet::JoinRepeated(std::string_view name) {
  const Flag* flag = Find(name);
  CAIRN_ASSERT(flag != nullptr, "no flag {}", name);
  if (!flag->given.empty()) *std::get<std::string*>(flag->target) = JoinText(flag->given, ",");
}

const FlagSet::Flag* FlagSet::FindWithValue(std::string_view argument) const {
  for (const Flag& flag : flags_) {
    if (std::holds_alternative<bool*>(flag.target)) continue;
    if (argument == "--" + flag.name) return &flag;
    if (flag.short_name != 0 && argument == std::string("-") + flag.short_name) return &flag;
  }
  return nullptr;
}

bool FlagSet::IsSet(std::string_view name) const {
  for (const Flag& flag : flags_) {
    if (flag.name == name) return flag.set;
  }
  return false;
}

absl::StatusOr<FlagSet::Parsed> FlagSet::Parse(const std::vector<std::string>& arguments) {
  Parsed parsed;
  kv::FlagScanner scanner(arguments, kv::FlagDialect::kClient);
  Flag* previous = nullptr;
  while (scanner.Next()) {
    const std::string_view argument = scanner.argument();
    parsed.dashes = argument == "--";
    if (parsed.dashes) break;
    if (!scanner.is_flag()) {
      if (previous != nullptr) previous->next_argument = parsed.arguments.size();
      previous = nullptr;
      parsed.arguments.emplace_back(argument);
      continue;
    }
    CAIRN_ASSIGN_OR_RETURN(Flag* const flag,
                           scanner.is_shorthand() ? FindShort(argument[1], argument) : Find(scanner.name()));
    if (flag == nullptr) {
      unknown_ = scanner.name();
      return FlagError("unknown flag: --" + unknown_);
    }
    const auto value = scanner.TakeValue(std::holds_alternative<bool*>(flag->target));
    if (!value) return FlagError(fmt::format("flag needs an argument: {}", argument));
    CAIRN_RETURN_IF_ERROR(Assign(*flag, *value));
    flag->given.emplace_back(*value);
    previous = flag;
  }
  parsed.before_dashes = parsed.arguments.size();
  for (const std::string& argument : scanner.rest()) parsed.arguments.push_back(argument);
  parsed_ = parsed;
  return parsed;
}

std::string DurationText(std::chrono::milliseconds time) {
  return GoDuration(std::chrono::nanoseconds(time).count());
}

}  // namespace cairn::ctl
