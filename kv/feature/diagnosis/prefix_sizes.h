#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>

#include "cairn/usage.pb.h"
#include "kv/api/backend/backend.h"

namespace cairn::kv::diagnosis {

// Reads one page. Nothing is pinned between pages, so a scan is no snapshot, and survives compactions.
absl::StatusOr<cairn::v1::PrefixSizesResponse> ReadPrefixSizes(Reader& reader,
                                                               const cairn::v1::PrefixSizesRequest& request,
                                                               const std::atomic<bool>& cancelled);

cairn::v1::StoreSpace DescribeStoreSpace(const api::Backend& backend);

void AddPrefixSizesMethod(api::MethodTable& methods);

// Finds the store's largest prefixes in the background, since that can take longer than a diagnosis may.
// Thread-safe. The backend must outlive it; a scan ends when the backend drains.
class SizeScan {
 public:
  explicit SizeScan(api::Backend& backend) : backend_(backend) {}

  // Returns the latest result, which may be unfinished. If it has expired, starts a scan and waits for it
  // until `deadline`.
  cairn::v1::SizeReport Get(std::chrono::steady_clock::time_point deadline);

 private:
  void Scan();

  api::Backend& backend_;
  absl::Mutex mu_;
  cairn::v1::SizeReport report_ ABSL_GUARDED_BY(mu_);
  bool idle_ ABSL_GUARDED_BY(mu_) = true;
  std::chrono::steady_clock::time_point expires_ ABSL_GUARDED_BY(mu_);
  api::BlockingPool worker_{1};  // Last, since its thread uses the other fields.
};

}  // namespace cairn::kv::diagnosis
