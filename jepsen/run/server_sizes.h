#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace cairn::jepsen {

// Sizes for cairnd with which a short run rotates log segments, compacts tables and sends snapshots.
struct ServerSizes {
  std::vector<std::string> flags = {"--snapshot-count=500", "--snapshot-catchup-entries=100"};
  std::vector<std::string> environment = {};  // NAME=value
};

ServerSizes DrawServerSizes(std::uint64_t seed);

// Formats the variables and flags in shell syntax.
std::string Describe(const ServerSizes& sizes);

}  // namespace cairn::jepsen
