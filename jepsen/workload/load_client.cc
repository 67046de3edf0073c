#include "jepsen/workload/load_client.h"

#include <utility>

#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

kv::client::CallOptions CallsOfLoad() {
  kv::client::CallOptions calls;
  calls.timeout = milliseconds(2000);
  calls.dial_timeout = milliseconds(200);
  calls.backoff = {.first = milliseconds(5), .last = milliseconds(50)};
  return calls;
}

}  // namespace

LoadClient::LoadClient(const Stage& stage, std::size_t number)
    : recorder_(*stage.recorder),
      number_(number),
      node_(static_cast<std::uint32_t>(number % stage.endpoints.size()) + 1),
      process_(recorder_.NewProcess()),
      rng_(stage.seed * 1'000'003 + number),
      calls_(CallsOfLoad()),
      client_({stage.endpoints[node_ - 1]}, stage.channel) {}

absl::Status LoadClient::Do(Effect effect, std::string f, nlohmann::json asked,
                            absl::FunctionRef<absl::Status(Operation&)> ask) {
  Operation operation{.process = process_, .f = std::move(f), .node = node_, .fields = std::move(asked)};
  operation.start = recorder_.Now();
  absl::Status status = ask(operation);
  operation.end = recorder_.Now();
  operation.outcome = Outcome::kOk;
  if (!status.ok()) {
    const bool unknown =
        effect == Effect::kWrite && kv::client::OutcomeOf(status) == kv::client::Outcome::kUnknown;
    operation.outcome = unknown ? Outcome::kUnknown : Outcome::kFail;
    operation.error = MessageOf(status);
    if (unknown) process_ = recorder_.NewProcess();
  }
  recorder_.Write(std::move(operation));
  return status;
}

absl::StatusOr<kv::client::pb::PutResponse> LoadClient::Put(const kv::client::pb::PutRequest& request) {
  if (rng_.Chance(1, 2)) return client_.kv().Put(request, calls_);
  return client_.caller().Call(kv::client::CallKind::kWrite, calls_, std::nullopt, request,
                               &kv::client::pb::KV::Stub::Put);
}

}  // namespace cairn::jepsen
