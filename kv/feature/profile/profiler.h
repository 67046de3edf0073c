#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <string>

// Profiles of this process in pprof's format. Unimplemented in a build without gperftools.
namespace cairn::kv::profile {

// Samples the CPU until `wait` returns. REQUIRES: no concurrent call.
absl::StatusOr<std::string> CpuProfile(absl::FunctionRef<void()> wait);

// The first call must come before threads are started.
void StartHeapSampling();

// Profiles the live allocations made since StartHeapSampling().
absl::StatusOr<std::string> HeapProfile();

}  // namespace cairn::kv::profile
