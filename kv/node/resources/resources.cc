#include "kv/node/resources/resources.h"

#include <fmt/format.h>
#include <sched.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <thread>

#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/log/entropy.h"

namespace cairn::kv::node {
namespace {

// A request is copied by the client port, the log and the store, and several are in flight.
constexpr std::uint64_t kMemoryPerRequestByte = 32;

// Each thread that serves or reads has buffers, an allocator cache and a response in progress beyond the
// budgets. A pod without a CPU limit sees all cores of its node.
constexpr std::uint64_t kMemoryPerCore = 64 << 20;

// Below this limit, the budgets under overload can use all of it.
constexpr std::uint64_t kMemoryForBudgets = std::uint64_t{4} << 30;

// These files report a size of 0, so files::ReadAll() would read nothing.
std::string ReadKernelFile(const std::string& path) { return files::ReadHead(path, SIZE_MAX).bytes; }

int AffinityCores() {
  std::array<cpu_set_t, 8> sets{};  // Linux supports up to 8,192 processors.
  if (::sched_getaffinity(0, sizeof(sets), sets.data()) == 0) return CPU_COUNT_S(sizeof(sets), sets.data());
  return static_cast<int>(std::max(1U, std::thread::hardware_concurrency()));
}

// Before a first start the directory does not exist, so its nearest parent is measured.
std::uint64_t VolumeBytesAt(const std::string& directory) {
  std::error_code error;
  for (auto path = std::filesystem::absolute(directory, error);; path = path.parent_path()) {
    const std::uintmax_t bytes = std::filesystem::space(path, error).capacity;
    if (!error) return bytes > 0 ? bytes : UINT64_MAX;
    if (!path.has_relative_path()) return UINT64_MAX;
  }
}

}  // namespace

std::size_t Resources::Scale(std::size_t smallest, std::size_t full) const {
  if (!memory_bytes) return full;
  const double factor = std::max(1.0, static_cast<double>(*memory_bytes) / kSmallestMemoryLimit);
  return static_cast<std::size_t>(
      std::min(static_cast<double>(smallest) * factor, static_cast<double>(full)));
}

// Under a third of it: installing a snapshot opens a second store, and the kernel caches the table files.
// The key index keeps its size, which bounds the time of a restart.
void Resources::EnlargeCaches(StoreOptions& options) const {
  // The record cache copies its list of blocks for each new one.
  constexpr std::uint64_t kRecordCacheGrowthMax = 1 << 30;
  options.block_cache_bytes += spare_bytes / 4;
  options.record_cache_bytes += std::min(spare_bytes / 16, kRecordCacheGrowthMax);
}

Resources ChooseResources(const Settings& settings, const CgroupLimits& cgroup, int affinity_cores) {
  Resources resources{.cores = affinity_cores};
  if (cgroup.cores && *cgroup.cores < static_cast<std::uint64_t>(affinity_cores))
    resources.cores = static_cast<int>(*cgroup.cores);
  if (settings.cores) resources.cores = *settings.cores;
  const std::uint64_t limit = settings.memory_limit.value_or(cgroup.memory_bytes.value_or(0));
  if (limit == 0) return resources;
  resources.memory_bytes = limit;
  resources.cores = static_cast<int>(std::min(static_cast<std::uint64_t>(resources.cores),
                                              std::max(limit, kSmallestMemoryLimit) / kMemoryPerCore));
  const std::uint64_t needed = kMemoryPerRequestByte * settings.max_request_bytes;
  if (settings.memory_limit) {
    const std::uint64_t usable = std::min(limit, cgroup.memory_bytes.value_or(limit));
    resources.spare_bytes = usable - std::min(usable, std::max(kMemoryForBudgets, needed));
  }
  if (limit < kSmallestMemoryLimit) {
    resources.warnings.push_back(
        fmt::format("the cgroup allows {} MiB of memory, but the smallest budgets need {} MiB; load can get "
                    "this member killed",
                    limit >> 20, kSmallestMemoryLimit >> 20));
  }
  if (cgroup.memory_bytes && limit > *cgroup.memory_bytes) {
    resources.warnings.push_back(fmt::format("--memory-limit is {} MiB, but the cgroup allows only {} MiB",
                                             limit >> 20, *cgroup.memory_bytes >> 20));
  }
  if (limit < needed) {
    resources.warnings.push_back(fmt::format(
        "requests as large as --max-request-bytes can exceed the memory limit of {} MiB; allow {} MiB",
        limit >> 20, needed >> 20));
  }
  return resources;
}

Resources DetectResources(const Settings& settings) {
  Resources resources = ChooseResources(settings, ReadCgroupLimits(&ReadKernelFile), AffinityCores());
  resources.store_volume_bytes = VolumeBytesAt(settings.data_directory);
  resources.log_volume_bytes = VolumeBytesAt(settings.log_directory);
  resources.flush_permille -= RandomNonZero() % 250;
  LogInfo("sizing caches, budgets and threads",
          {{"memory_limit", resources.memory_bytes ? fmt::to_string(*resources.memory_bytes) : "none"},
           {"memory_limit_from", settings.memory_limit ? "flag" : "cgroup"},
           {"cores", fmt::to_string(resources.cores)}});
  for (const std::string& warning : resources.warnings) LogWarning(warning);
  return resources;
}

}  // namespace cairn::kv::node
