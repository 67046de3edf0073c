#include "jepsen/workload/load_client.h"

#include <utility>

#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

kv::client::CallOptions CallsOfLoad() {
  kv::client::CallOptions call_options;
  call_options.timeout = milliseconds(2000);
  call_options.dial_timeout = milliseconds(200);
  call_options.backoff = {.first = milliseconds(5), .last = milliseconds(50)};
  return call_options;
}

}  // namespace

LoadClient::LoadClient(const WorkloadContext& context, std::size_t number)
    : recorder_(*context.recorder),
      number_(number),
      node_(static_cast<std::uint32_t>(number % context.endpoints.size()) + 1),
      process_(recorder_.NewProcess()),
      rng_(context.seed * 1'000'003 + number),
      call_options_(CallsOfLoad()),
      endpoint_(context.endpoints[node_ - 1]),
      client_({endpoint_}, context.channel) {}

absl::Status LoadClient::Invoke(Effect effect, std::string f, nlohmann::json arguments,
                                absl::FunctionRef<absl::Status(Operation&)> invoke) {
  Operation operation{.process = process_, .f = std::move(f), .node = node_, .fields = std::move(arguments)};
  operation.start = recorder_.Now();
  absl::Status status = invoke(operation);
  operation.end = recorder_.Now();
  operation.outcome = CallOutcome::kOk;
  if (!status.ok()) {
    const bool unknown =
        effect == Effect::kWrite && kv::client::OutcomeOf(status) == kv::client::Outcome::kUnknown;
    operation.outcome = unknown ? CallOutcome::kUnknown : CallOutcome::kFail;
    operation.error = MessageOf(status);
    if (unknown) process_ = recorder_.NewProcess();
  }
  recorder_.Write(std::move(operation));
  return status;
}

absl::StatusOr<kv::client::pb::PutResponse> LoadClient::Put(const kv::client::pb::PutRequest& request) {
  if (rng_.Chance(1, 2)) return client_.kv().Put(request, call_options_);
  return client_.caller().Call(kv::client::CallKind::kWrite, call_options_, std::nullopt, request,
                               &kv::client::pb::KV::Stub::Put);
}

}  // namespace cairn::jepsen
