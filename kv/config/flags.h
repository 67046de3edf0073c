#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/config/config_file.h"
#include "kv/config/flag_syntax.h"
#include "kv/config/flag_table.h"

namespace cairn::kv {

std::string EnvironmentName(std::string_view flag);

// Returns the flag with the smallest edit distance to `name`, excluding retired ones.
std::string_view NearestFlag(std::string_view name);

// The output of --help.
std::string HelpText();

// cairnd's flag values, merged from the command line, the environment or the configuration file.
class FlagValues {
 public:
  [[nodiscard]] bool empty() const { return values_.empty(); }
  [[nodiscard]] bool Has(std::string_view flag) const { return values_.contains(flag); }
  // The getters return `fallback` for an unset flag.
  [[nodiscard]] std::string Text(std::string_view flag, std::string_view fallback) const;
  [[nodiscard]] bool Switch(std::string_view flag, bool fallback = false) const;
  // These getters cannot fail, because ParseFlags() has validated the values.
  [[nodiscard]] std::int64_t Number(std::string_view flag, std::int64_t fallback) const;
  [[nodiscard]] std::int64_t Milliseconds(std::string_view flag, std::int64_t fallback) const;

  // Sets an unset flag. REQUIRES: `value` is valid for it.
  void SetDefault(std::string flag, std::string value) { values_.emplace(std::move(flag), std::move(value)); }

  // Log messages about ignored settings.
  [[nodiscard]] const std::vector<std::string>& notices() const { return notices_; }
  // Log messages about probable mistakes.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }
  [[nodiscard]] const std::vector<IgnoredSetting>& ignored() const { return ignored_; }

  // Two variables of Bitnami's image, which also apply beside a configuration file: whether
  // ETCD_ROOT_PASSWORD or its _FILE form is set, and ALLOW_NONE_AUTHENTICATION.
  [[nodiscard]] bool has_password_variable() const { return has_password_variable_; }
  [[nodiscard]] std::optional<bool> allows_open_store() const { return allows_open_store_; }

 private:
  friend class FlagParser;
  std::map<std::string, std::string, std::less<>> values_;
  std::vector<std::string> notices_;
  std::vector<std::string> warnings_;
  std::vector<IgnoredSetting> ignored_;
  bool has_password_variable_ = false;
  std::optional<bool> allows_open_store_;
};

using Environment = std::span<const std::pair<std::string, std::string>>;
using ConfigSource = std::function<absl::StatusOr<std::string>(const std::string& path)>;

// Parses a command line (without the program name) and the environment; the command line takes precedence. An
// empty value counts as unset. A --config-file replaces both. Errors are InvalidArgument, with advice.
absl::StatusOr<FlagValues> ParseFlags(std::span<const std::string> arguments, Environment environment,
                                      const ConfigSource& read = ReadConfigText);

// Appends a message for each entry of etcd's --feature-gates: a notice if cairn does not need the gate, a
// warning if it cannot honour it. None is an error, because ignoring a gate endangers no data.
void ExplainFeatureGates(std::string_view list, std::vector<std::string>& notices,
                         std::vector<std::string>& warnings);

}  // namespace cairn::kv
