#include "kv/node/resources/cgroup.h"

#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <vector>

namespace cairn::kv::node {
namespace {

using Fields = std::vector<std::string>;

Fields FieldsOf(const std::string& text, const char* separators) {
  return absl::StrSplit(text, absl::ByAnyChar(separators), absl::SkipEmpty());
}

// No limit is "max" in v2. In v1 it is -1, or 2^63 less a page.
std::optional<std::uint64_t> CgroupValue(const std::string& text) {
  std::uint64_t value = 0;
  if (!absl::SimpleAtoi(text, &value) || value == 0 || value >= std::uint64_t{1} << 62) return std::nullopt;
  return value;
}

std::optional<std::uint64_t> CoresOfQuota(const std::string& quota_and_period) {
  const Fields fields = FieldsOf(quota_and_period, " \n");
  if (fields.size() != 2) return std::nullopt;
  const auto quota = CgroupValue(fields[0]);
  const auto period = CgroupValue(fields[1]);
  if (!quota || !period) return std::nullopt;
  return (*quota + *period - 1) / *period;
}

void LowerTo(std::optional<std::uint64_t> value, std::optional<std::uint64_t>& limit) {
  if (value) limit = std::min(*value, limit.value_or(*value));
}

void ReadOneCgroup(const KernelFileReader& read, const std::string& directory, CgroupLimits& limits) {
  for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"})
    LowerTo(CgroupValue(read(directory + file)), limits.memory_bytes);
  // Includes the ancestors that a container cannot see.
  const Fields stat = FieldsOf(read(directory + "/memory.stat"), " \n");
  const auto inherited = std::ranges::find(stat, "hierarchical_memory_limit");
  if (stat.end() - inherited > 1) LowerTo(CgroupValue(inherited[1]), limits.memory_bytes);
  LowerTo(CoresOfQuota(read(directory + "/cpu.max")), limits.cores);
  LowerTo(CoresOfQuota(read(directory + "/cpu.cfs_quota_us") + " " + read(directory + "/cpu.cfs_period_us")),
          limits.cores);
}

// The directories from a mount point down to the cgroup `path`; none if this line of mountinfo (proc(5)) does
// not show that cgroup. `controllers` is empty for v2.
Fields CgroupDirectories(const std::string& mount, const std::string& controllers, const std::string& path) {
  const Fields fields = FieldsOf(mount, " ");
  const auto separator = std::ranges::find(fields, "-");
  if (separator - fields.begin() < 6 || fields.end() - separator < 3) return {};
  if (separator[1] != (controllers.empty() ? "cgroup2" : "cgroup")) return {};
  if (!controllers.empty() && !absl::StrContains("," + fields.back() + ",", "," + controllers + ","))
    return {};
  std::string root;
  Fields directories(1);
  if (!absl::CUnescape(fields[3], &root) || !absl::CUnescape(fields[4], &directories.front())) return {};
  if (root != "/" && !(path + "/").starts_with(root + "/")) return {};
  for (const std::string& name : FieldsOf((path + "/").substr(root.size()), "/")) {
    if (name == "..") return {};  // Outside of the cgroup namespace.
    directories.push_back(directories.back() + "/" + name);
  }
  return directories;
}

}  // namespace

CgroupLimits ReadCgroupLimits(const KernelFileReader& read) {
  CgroupLimits limits;
  const Fields mounts = FieldsOf(read("/proc/self/mountinfo"), "\n");
  for (const std::string& line : FieldsOf(read("/proc/self/cgroup"), "\n")) {
    const Fields cgroup = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (cgroup.size() != 3) continue;
    for (const std::string& mount : mounts) {
      for (const std::string& directory : CgroupDirectories(mount, cgroup[1], cgroup[2]))
        ReadOneCgroup(read, directory, limits);
    }
  }
  return limits;
}

}  // namespace cairn::kv::node
