#include <fmt/format.h>

#include <string>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "kv/client/transaction.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::uint64_t kCounters = 4;
// This one is incremented by Transact(), so its value equals its version.
constexpr std::uint64_t kTransactedCounter = 3;

class Counter final : public Workload {
 public:
  explicit Counter(const WorkloadContext& context)
      : context_(context), threads_(context, [this](LoadClient& client) {
          const std::uint64_t number = client.rng().Below(kCounters);
          const std::string counter = fmt::format("{}c/{}", context_.prefix, number);
          if (client.rng().Below(100) < 25) return Read(client, counter);
          return number == kTransactedCounter ? Increment(client, counter) : Take(client, counter);
        }) {}

  void Stop() override { threads_.Stop(); }
  absl::Status FinalRead() override;

 private:
  static absl::Status Take(LoadClient& client, const std::string& counter);
  static absl::Status Increment(LoadClient& client, const std::string& counter);
  static absl::Status Read(LoadClient& client, const std::string& counter);

  const WorkloadContext context_;
  ClientThreads threads_;  // Last: the threads use the other fields.
};

absl::Status Counter::Take(LoadClient& client, const std::string& counter) {
  return client.Invoke(Effect::kWrite, "take", {{"counter", counter}},
                       [&](Operation& operation) -> absl::Status {
                         pb::PutRequest request;
                         request.set_key(counter);
                         request.set_prev_kv(true);
                         CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse response, client.Put(request));
                         operation.revision = response.header().revision();
                         operation.fields["value"] = response.prev_kv().version() + 1;
                         return absl::OkStatus();
                       });
}

absl::Status Counter::Increment(LoadClient& client, const std::string& counter) {
  return client.Invoke(
      Effect::kWrite, "take", {{"counter", counter}}, [&](Operation& operation) -> absl::Status {
        std::int64_t value = 0;
        const auto increment = [&](kv::client::Transaction& txn) {
          value = NumberIn(txn.Get(counter).value_or("0")) + 1;
          txn.Put(counter, fmt::to_string(value));
        };
        CAIRN_ASSIGN_OR_RETURN(operation.revision, kv::client::Transact(client.client(), {counter}, increment,
                                                                        client.call_options()));
        operation.fields["value"] = value;
        return absl::OkStatus();
      });
}

absl::Status Counter::Read(LoadClient& client, const std::string& counter) {
  return client.Invoke(Effect::kRead, "read", {{"counter", counter}},
                       [&](Operation& operation) -> absl::Status {
                         pb::RangeRequest request;
                         request.set_key(counter);
                         CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                                                client.client().kv().Get(request, client.call_options()));
                         operation.revision = response.header().revision();
                         operation.fields["value"] = response.kvs_size() == 0 ? 0 : response.kvs(0).version();
                         return absl::OkStatus();
                       });
}

absl::Status Counter::FinalRead() {
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    LoadClient client(context_, node);
    for (std::uint64_t counter = 0; counter < kCounters; ++counter) {
      CAIRN_RETURN_IF_ERROR(Read(client, fmt::format("{}c/{}", context_.prefix, counter)));
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Workload> StartCounter(const WorkloadContext& context) {
  return std::make_unique<Counter>(context);
}

}  // namespace cairn::jepsen
