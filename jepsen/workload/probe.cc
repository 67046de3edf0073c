#include <memory>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {
namespace {

constexpr int kProbesPerSecond = 100;

// Deletes a key that never exists, which needs a quorum like any write.
absl::Status ProbeOnce(LoadClient& client) {
  return client.Invoke(Effect::kWrite, "probe", nlohmann::json::object(), [&](Operation& /*operation*/) {
    kv::client::pb::DeleteRangeRequest request;
    request.set_key("cairn-torture/absent");
    return client.client()
        .caller()
        .Call(kv::client::CallKind::kWrite, client.call_options(), std::nullopt, request,
              &kv::client::pb::KV::Stub::DeleteRange)
        .status();
  });
}

class ProbeLoad final : public Workload {
 public:
  explicit ProbeLoad(const WorkloadContext& context) : threads_(context, ProbeOnce) {}

  void Stop() override { threads_.Stop(); }
  absl::Status FinalRead() override { return absl::OkStatus(); }  // It has no keys.

 private:
  ClientThreads threads_;
};

std::unique_ptr<Workload> StartProbes(const WorkloadContext& context) {
  WorkloadContext paced = context;
  paced.max_rate = context.max_rate.value_or(kProbesPerSecond);
  return std::make_unique<ProbeLoad>(paced);
}

}  // namespace

const WorkloadKind kProbeWorkload = {.name = "probe", .summary = "", .start = StartProbes, .min_rate = 0};

}  // namespace cairn::jepsen
