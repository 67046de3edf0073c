#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <string>

// Profiles of this process in pprof's format. Unimplemented in a build without gperftools.
namespace cairn::kv::profile {

// Of the time until `wait` returns. REQUIRES: one at a time.
absl::StatusOr<std::string> CpuProfile(absl::FunctionRef<void()> wait);

// The first call must come before threads are started.
void StartHeapSampling();

// Of the memory in use that was allocated since StartHeapSampling().
absl::StatusOr<std::string> HeapProfile();

}  // namespace cairn::kv::profile
