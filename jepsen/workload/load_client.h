#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "jepsen/workload/workload.h"
#include "kv/client/client.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {

// Whether an operation that failed may have done something all the same.
enum class Effect { kRead, kWrite };

// One client: asks one node and no other, does one thing at a time, and records it. For one thread at a time.
class LoadClient {
 public:
  // `number` tells the clients of a stage apart; it decides the node and the seed.
  LoadClient(const Stage& stage, std::size_t number);

  // Does `ask` and records it as the operation `f`. `asked` is what it was asked for; what was answered `ask`
  // adds to operation.fields, and the store's revision to operation.revision. Returns what `ask` did.
  //
  // Whether a write that failed may have happened is taken from its status (kv/client/failure.h). After one
  // of unknown outcome this client goes on as another process.
  absl::Status Do(Effect effect, std::string f, nlohmann::json asked,
                  absl::FunctionRef<absl::Status(Operation& operation)> ask);

  // Half of these go without a session, as from an etcd client: a session hides a write that is applied
  // twice.
  absl::StatusOr<kv::client::pb::PutResponse> Put(const kv::client::pb::PutRequest& request);

  // Its node is the only endpoint, which is number 0.
  kv::client::Client& client() { return client_; }
  // For its calls: short enough that a frozen node does not hold it for long.
  const kv::client::CallOptions& calls() const { return calls_; }
  Rng& rng() { return rng_; }
  std::uint32_t node() const { return node_; }  // From 1 on.
  std::uint32_t process() const { return process_; }
  std::size_t number() const { return number_; }
  Recorder& recorder() { return recorder_; }

 private:
  Recorder& recorder_;
  const std::size_t number_;
  const std::uint32_t node_;
  std::uint32_t process_;
  Rng rng_;
  kv::client::CallOptions calls_;
  kv::client::Client client_;
};

}  // namespace cairn::jepsen
