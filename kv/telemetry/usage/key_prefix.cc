#include "kv/telemetry/usage/key_prefix.h"

namespace cairn::kv::usage {
namespace {

constexpr std::size_t kMaxLevelsBytes = 256;

// Kubernetes stores /registry/pods/, but /registry/cilium.io/ciliumnodes/ and /registry/services/endpoints/.
bool IsResourceGroup(std::string_view path) {
  constexpr std::string_view kRegistry = "/registry/";
  if (!path.starts_with(kRegistry)) return false;
  path.remove_prefix(kRegistry.size());
  return path == "services" ||
         (path.find('.') != std::string_view::npos && path.find('/') == std::string_view::npos);
}

}  // namespace

std::string_view PrefixOf(std::string_view key, std::size_t skip, std::size_t depth) {
  key = key.substr(0, skip + kMaxLevelsBytes);
  std::size_t end = skip;
  while (depth > 0) {
    const std::size_t slash = key.find('/', end + 1);  // A leading slash ends no level.
    if (slash == std::string_view::npos) break;
    end = slash + 1;
    if (!IsResourceGroup(key.substr(0, slash))) --depth;
  }
  return end == skip ? key : key.substr(0, end);
}

}  // namespace cairn::kv::usage
