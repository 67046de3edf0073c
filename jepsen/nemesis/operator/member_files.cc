#include "jepsen/nemesis/operator/member_files.h"

#include <charconv>
#include <fstream>
#include <string>
#include <string_view>
#include <system_error>

namespace cairn::jepsen {
namespace {

std::set<std::uint64_t> IdsInFile(const std::string& path, std::string_view label) {
  std::set<std::uint64_t> ids;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::uint64_t id = 0;
    if (line.starts_with(label) &&
        std::from_chars(line.data() + label.size(), line.data() + line.size(), id, 16).ec == std::errc())
      ids.insert(id);
  }
  return ids;
}

}  // namespace

std::optional<std::uint64_t> StoredMemberId(const ServerNode& node) {
  const std::set<std::uint64_t> ids = IdsInFile(node.data() + "/identity", "member ");
  return ids.empty() ? std::nullopt : std::optional(*ids.begin());
}

std::set<std::uint64_t> StoredPeerIds(const ServerNode& node) {
  return IdsInFile(node.data() + "/peers", "peer ");
}

}  // namespace cairn::jepsen
