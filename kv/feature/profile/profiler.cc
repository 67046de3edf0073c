#include "kv/feature/profile/profiler.h"

#ifdef CAIRN_WITH_GPERFTOOLS

#include <gperftools/malloc_extension.h>
#include <gperftools/profiler.h>
#include <sys/mman.h>

#include <cerrno>
#include <cmath>
#include <fstream>
#include <memory>

#include "kv/feature/profile/pprof_encoder.h"
#include "raft/base/errno_text.h"
#include "raft/base/unique_fd.h"

// Older gperftools take the sampling period only from the environment, before main(), into this variable.
extern std::int64_t tcmalloc_sample_parameter __asm__(
    "_ZN61FLAG__namespace_do_not_use_directly_use_DECLARE_int64_instead31FLAGS_tcmalloc_sample_parameterE")
    __attribute__((weak));
// The variable's name in gperftools 2.16.
extern std::int64_t tcmalloc_sample_parameter_renamed __asm__(
    "_ZN63FLAG__namespace_do_not_use_directly_use_DECLARE_int64_t_instead31FLAGS_tcmalloc_sample_parameterE")
    __attribute__((weak));

namespace cairn::kv::profile {
namespace {

constexpr std::int64_t kHeapSampleBytes = 512 << 10;

// gperftools writes machine words: a header of five, then count, depth and addresses for each stack.
absl::Status ReadCpuSamples(const std::string& path, Profile& profile) {
  std::ifstream file(path, std::ios::binary);
  const auto word = [&file] {
    std::uintptr_t value = 0;
    file.read(reinterpret_cast<char*>(&value), sizeof(value));
    return value;
  };
  file.ignore(3 * sizeof(std::uintptr_t));
  profile.period = static_cast<std::int64_t>(word()) * 1000;
  word();
  while (const auto count = static_cast<std::int64_t>(word())) {
    Stack stack;
    for (std::uintptr_t depth = word(); depth > 0 && file; --depth) stack.push_back(word());
    // The unwinder may report the interrupted instruction again. The rest are return addresses.
    if (stack.size() > 1 && stack[0] == stack[1]) stack.erase(stack.begin());
    for (std::size_t i = 1; i < stack.size(); ++i) --stack[i];
    profile.Add(stack, count, count * profile.period);
  }
  return file ? absl::OkStatus() : absl::InternalError("the CPU profiler's output is incomplete");
}

}  // namespace

absl::StatusOr<std::string> CpuProfile(absl::FunctionRef<void()> wait) {
  const UniqueFd file(::memfd_create("cpu-profile", MFD_CLOEXEC));
  if (!file.valid()) return absl::InternalError("cannot create the profile's buffer: " + ErrnoText(errno));
  const std::string path = "/proc/self/fd/" + std::to_string(file.get());
  Profile profile{.count_type = "samples", .amount_type = "cpu", .amount_unit = "nanoseconds"};
  const auto start = std::chrono::steady_clock::now();
  if (ProfilerStart(path.c_str()) == 0)
    return absl::InternalError("cannot start the CPU profiler; it needs /proc, and CPUPROFILE must be unset");
  wait();
  ProfilerStop();
  profile.duration = std::chrono::steady_clock::now() - start;
  if (absl::Status read = ReadCpuSamples(path, profile); !read.ok()) return read;
  return EncodeForPprof(profile);
}

void StartHeapSampling() {
  if (MallocExtension::instance()->SetNumericProperty("tcmalloc.sample_parameter", kHeapSampleBytes)) return;
  for (std::int64_t* period : {&tcmalloc_sample_parameter, &tcmalloc_sample_parameter_renamed}) {
    if (period != nullptr && *period == 0) *period = kHeapSampleBytes;
  }
  // Drops this thread's cache, whose sampler would not look at the period for another 16 MiB.
  MallocExtension::instance()->MarkThreadIdle();
}

absl::StatusOr<std::string> HeapProfile() {
  int period = 0;
  const std::unique_ptr<void*[]> words(MallocExtension::instance()->ReadStackTraces(&period));
  if (words == nullptr || period <= 0)
    return absl::InternalError(
        "tcmalloc takes no samples; start cairnd with TCMALLOC_SAMPLE_PARAMETER=524288");
  Profile profile{
      .count_type = "inuse_objects", .amount_type = "inuse_space", .amount_unit = "bytes", .period = period};
  std::size_t next = 0;
  const auto word = [&] { return reinterpret_cast<std::uintptr_t>(words[next++]); };
  while (words[next] != nullptr) {
    const auto count = static_cast<double>(word());
    const auto bytes = static_cast<double>(word());
    Stack stack(word());
    for (std::uintptr_t& address : stack) address = word() - 1;
    // The chance of an object to be sampled grows with its size.
    const double chance = -std::expm1(-bytes / count / period);
    if (chance > 0) profile.Add(stack, std::llround(count / chance), std::llround(bytes / chance));
  }
  return EncodeForPprof(profile);
}

}  // namespace cairn::kv::profile

#else

namespace cairn::kv::profile {

constexpr char kNoGperftools[] = "this cairnd was built without gperftools";

absl::StatusOr<std::string> CpuProfile(absl::FunctionRef<void()> /*wait*/) {
  return absl::UnimplementedError(kNoGperftools);
}
void StartHeapSampling() {}
absl::StatusOr<std::string> HeapProfile() { return absl::UnimplementedError(kNoGperftools); }

}  // namespace cairn::kv::profile

#endif
