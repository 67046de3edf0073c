#pragma once

#include <absl/status/statusor.h>

#include <array>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>

namespace cairn::ctl {

// The global flags that a context can set, in the order of the file.
inline constexpr std::array kContextFlags = {
    "endpoints", "discovery-srv", "discovery-srv-name", "insecure-discovery",       "cacert",
    "cert",      "key",           "insecure-transport", "insecure-skip-tls-verify", "user"};
inline constexpr std::array kContextPathFlags = {"cacert", "cert", "key"};

using ContextSettings = std::map<std::string, std::string>;  // By flag name.

// The user's named clusters, stored as YAML.
struct ContextFile {
  std::string current;  // Empty if none is in use.
  std::map<std::string, ContextSettings> contexts;

  // $CAIRNCTL_CONTEXTS_FILE, or cairn/contexts.yaml in the user's configuration directory. Empty without a
  // home.
  static std::filesystem::path Path();
  // An absent file has no contexts.
  static absl::StatusOr<ContextFile> Load();
  static absl::StatusOr<ContextFile> Parse(std::string_view text);
  [[nodiscard]] std::string Text() const;
  // The error lists the names that exist.
  [[nodiscard]] absl::StatusOr<ContextSettings> Find(const std::string& name) const;

  bool operator==(const ContextFile&) const = default;
};

// Whether the file can hold this context.
absl::Status CheckContext(const std::string& name, const ContextSettings& settings);

}  // namespace cairn::ctl
