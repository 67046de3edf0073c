#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::node {

// etcd's YAML configuration file, translated to flags.
struct ConfigFile {
  struct Setting {
    std::string value;  // As on a command line.
    int line = 0;
  };
  std::map<std::string, Setting> settings;  // By a name in FlagTable().
  std::vector<std::string> warnings;
};

// The file is used whole or not at all. InvalidArgument with the cause, and the line if there is one.
absl::StatusOr<ConfigFile> ParseConfigFile(std::string_view text);
absl::StatusOr<ConfigFile> ReadConfigFile(const std::string& path);

}  // namespace cairn::node
