#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace cairn::kv::node {

struct CgroupLimits {
  std::optional<std::uint64_t> memory_bytes = {};
  std::optional<std::uint64_t> cores = {};  // The CPU quota, rounded up.

  friend bool operator==(const CgroupLimits&, const CgroupLimits&) = default;
};

// The content of a file below /proc or /sys; empty if it cannot be read.
using KernelFileReader = std::function<std::string(const std::string& path)>;

// The lowest limits among this process's cgroups (v1 and v2) and their ancestors. A file that is missing or
// malformed sets no limit, and a limit is never 0.
CgroupLimits ReadCgroupLimits(const KernelFileReader& read);

}  // namespace cairn::kv::node
