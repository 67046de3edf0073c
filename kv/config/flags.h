#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/config/flag_syntax.h"
#include "kv/config/flag_table.h"

namespace cairn::node {

std::string EnvironmentName(std::string_view flag);

// The name in the table that takes the fewest edits to become `name`; of those that a person may want.
std::string_view NearestFlag(std::string_view name);

// What --help prints.
std::string HelpText();

// What was given, and where.
class FlagValues {
 public:
  [[nodiscard]] bool Has(std::string_view flag) const { return values_.contains(flag); }
  // The value if it was given, else `fallback`.
  [[nodiscard]] std::string Text(std::string_view flag, std::string_view fallback) const;
  [[nodiscard]] bool Switch(std::string_view flag, bool fallback = false) const;
  // The numbers and durations (in milliseconds) were checked when they were parsed.
  [[nodiscard]] std::int64_t Number(std::string_view flag, std::int64_t fallback) const;
  [[nodiscard]] std::int64_t Milliseconds(std::string_view flag, std::int64_t fallback) const;

  // Sentences for the log: what was ignored, and why.
  [[nodiscard]] const std::vector<std::string>& notices() const { return notices_; }
  // The same for what is probably a mistake.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  friend class FlagParser;
  std::map<std::string, std::string, std::less<>> values_;
  std::vector<std::string> notices_;
  std::vector<std::string> warnings_;
};

using Environment = std::span<const std::pair<std::string, std::string>>;

// Parses a command line (without the program's name) and the environment; the command line wins. Takes
// --flag value, --flag=value, and one dash instead of two, as etcd does; an empty value counts as absent.
// A --config-file is read, and replaces both.
// InvalidArgument with a sentence that says what to do.
absl::StatusOr<FlagValues> ParseFlags(std::span<const std::string> arguments, Environment environment);

}  // namespace cairn::node
