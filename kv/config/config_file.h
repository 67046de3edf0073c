#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv {

// A setting that was given, but has no effect because it is unknown or overridden.
struct IgnoredSetting {
  std::string name;  // Spelt like a flag.
  std::string value;
  std::string reason;  // A clause that names the setting as it was given.
  bool is_beside_file = false;
};

// etcd's YAML configuration file, translated to flags.
struct ConfigFile {
  struct Setting {
    std::string value;  // As on a command line.
    int line = 0;
  };
  std::map<std::string, Setting> settings;  // Keyed by flag name.
  std::vector<std::string> warnings;
  std::vector<IgnoredSetting> ignored;
};

// Any error rejects the whole file, as InvalidArgument with the cause and, if known, the line.
absl::StatusOr<ConfigFile> ParseConfigFile(std::string_view text);
absl::StatusOr<std::string> ReadConfigText(const std::string& path);

}  // namespace cairn::kv
