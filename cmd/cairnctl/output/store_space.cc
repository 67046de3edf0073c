#include "cmd/cairnctl/output/store_space.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "cmd/cairnctl/output/go_text.h"

namespace cairn::ctl {

std::string DeadBytesText(std::string_view member, const v1::StoreSpace& space) {
  if (space.dead_bytes() < 1'000'000) return "";
  const std::string pinned =
      fmt::format("; {} pins {}", space.pinned_by_archive() ? "the archive" : "a long read",
                  HumanBytes(space.pinned_bytes()));
  return fmt::format("The store of {} has {} on disk, of which {} are dead{}.\n", member,
                     HumanBytes(space.bytes()), HumanBytes(space.dead_bytes()),
                     space.pinned_bytes() > 0 ? pinned : "");
}

nlohmann::ordered_json StoreSpaceJson(const v1::StoreSpace& space) {
  nlohmann::ordered_json json = {
      {"bytes", space.bytes()}, {"dead_bytes", space.dead_bytes()}, {"pinned_bytes", space.pinned_bytes()}};
  if (space.pinned_bytes() > 0) json["pinned_by"] = space.pinned_by_archive() ? "archive" : "read";
  return json;
}

}  // namespace cairn::ctl
