// No content of the kernel's files crashes the reader or yields a limit of 0.

#include <absl/strings/str_split.h>

#include <vector>

#include "kv/node/resources/cgroup.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::vector<std::string> parts = absl::StrSplit(std::string(data, data + size), '|');
  parts.resize(3);
  const auto limits = cairn::kv::node::ReadCgroupLimits([&parts](const std::string& path) {
    if (path == "/proc/self/cgroup") return "0::/" + parts[1];
    return path == "/proc/self/mountinfo" ? "1 1 0:1 / /c rw - cgroup2 none rw\n" + parts[2] : parts[0];
  });
  CAIRN_ASSERT(limits.memory_bytes != 0U && limits.cores != 0U, "a limit of 0");
  return 0;
}
