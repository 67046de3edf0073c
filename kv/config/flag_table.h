#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace cairn::kv {

enum class FlagKind : std::uint8_t {
  kText,
  kList,           // Comma-separated. A repeated flag adds to it, and an empty value means `*`.
  kNumber,         // A signed integer.
  kDuration,       // In Go's syntax: 10m, 1.5s, 300ms.
  kSwitch,         // Needs no value; --flag=false turns it off.
  kIgnored,        // An etcd flag with a value and no effect here; logged once.
  kIgnoredSwitch,  // An etcd switch with no effect here.
  kRetired,        // Ignored by etcd too; the value is optional.
  kAlias,          // An alias of the flag named by `help`, which takes precedence.
  kRejected,       // An etcd flag that is unsafe to ignore at a first start; a member with data ignores it.
};

// One flag of cairnd. Its environment variable is ETCD_ and the name in upper case with underscores.
struct FlagSpec {
  std::string_view name;
  FlagKind kind = FlagKind::kText;
  std::string_view placeholder;  // Stands for the value in --help.
  std::string_view fallback;     // Describes the default in --help.
  std::string_view help;         // For kRejected, the reason; for kAlias, the target flag.

  [[nodiscard]] bool is_switch() const;
  // Whether the flag never takes its value from the next argument.
  [[nodiscard]] bool value_optional() const { return is_switch() || kind == FlagKind::kRetired; }
};

// All flags: the supported ones, then the flags of etcd 3.4 to 3.7 that have no effect here.
std::span<const FlagSpec> FlagTable();

// Returns null for an unknown name.
const FlagSpec* FindFlag(std::string_view name);

}  // namespace cairn::kv
