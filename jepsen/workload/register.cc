#include <fmt/format.h>

#include <atomic>
#include <optional>
#include <string>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

constexpr std::uint64_t kKeysAtATime = 5;
constexpr std::uint64_t kOperationsPerKey = 400;

WorkloadContext WithSourceEndpoints(WorkloadContext context) {
  context.endpoints.insert(context.endpoints.end(), context.source_endpoints.begin(),
                           context.source_endpoints.end());
  return context;
}

class RegisterWorkload final : public Workload {
 public:
  explicit RegisterWorkload(const WorkloadContext& context)
      : context_(context),
        threads_(WithSourceEndpoints(context), [this](LoadClient& client) { return Step(client); }) {}

  void Stop() override { threads_.Stop(); }
  absl::Status FinalRead() override;

 private:
  absl::Status Step(LoadClient& client);
  absl::Status Get(LoadClient& client, const std::string& key);
  absl::Status Put(LoadClient& client, const std::string& key);
  absl::Status CompareAndSwap(LoadClient& client, const std::string& key);
  absl::Status Delete(LoadClient& client, const std::string& key);

  std::string KeyName(std::uint64_t number) const { return fmt::format("{}r/{}", context_.prefix, number); }
  std::string NewValue() { return fmt::to_string(++last_value_); }

  const WorkloadContext context_;
  std::atomic<std::uint64_t> operations_ = 0;
  std::atomic<std::uint64_t> last_value_ = 0;
  ClientThreads threads_;  // Last: the threads use the other fields.
};

absl::Status RegisterWorkload::Step(LoadClient& client) {
  const std::uint64_t generation = operations_++ / (kKeysAtATime * kOperationsPerKey);
  const std::string key = KeyName(generation * kKeysAtATime + client.rng().Below(kKeysAtATime));
  const std::uint64_t dice = client.rng().Below(100);
  if (dice < 40) return Get(client, key);
  if (dice < 70) return Put(client, key);
  if (dice < 95) return CompareAndSwap(client, key);
  return Delete(client, key);
}

absl::Status RegisterWorkload::Get(LoadClient& client, const std::string& key) {
  return client.Invoke(Effect::kRead, "get", {{"key", key}}, [&](Operation& operation) -> absl::Status {
    pb::RangeRequest request;
    request.set_key(key);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                           client.client().kv().Get(request, client.call_options()));
    if (client.node() > context_.endpoints.size() && !context_.source_is_current())
      return absl::FailedPreconditionError("ignored: a read from etcd after a cut-over has started");
    operation.revision = response.header().revision();
    const bool found = response.kvs_size() > 0;
    operation.fields["value"] = found ? nlohmann::json(response.kvs(0).value()) : nlohmann::json(nullptr);
    operation.fields["version"] = found ? response.kvs(0).version() : 0;
    operation.fields["mod_revision"] = found ? response.kvs(0).mod_revision() : 0;
    return absl::OkStatus();
  });
}

absl::Status RegisterWorkload::Put(LoadClient& client, const std::string& key) {
  const std::string value = NewValue();
  return client.Invoke(Effect::kWrite, "put", {{"key", key}, {"value", value}},
                       [&](Operation& operation) -> absl::Status {
                         pb::PutRequest request;
                         request.set_key(key);
                         request.set_value(value);
                         CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse response, client.Put(request));
                         operation.revision = response.header().revision();
                         return absl::OkStatus();
                       });
}

// The expected value comes from an unrecorded read, so that about half of the swaps succeed under contention.
absl::Status RegisterWorkload::CompareAndSwap(LoadClient& client, const std::string& key) {
  pb::RangeRequest lookup;
  lookup.set_key(key);
  lookup.set_serializable(true);
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse seen,
                         client.client().kv().Get(lookup, client.call_options()));
  if (seen.kvs_size() == 0) return Put(client, key);
  const std::string& from = seen.kvs(0).value();
  const std::string value = NewValue();
  return client.Invoke(Effect::kWrite, "cas", {{"key", key}, {"from", from}, {"value", value}},
                       [&](Operation& operation) -> absl::Status {
                         pb::TxnRequest request;
                         pb::Compare& compare = *request.add_compare();
                         compare.set_key(key);
                         compare.set_target(pb::Compare::VALUE);
                         compare.set_result(pb::Compare::EQUAL);
                         compare.set_value(from);
                         pb::PutRequest& put = *request.add_success()->mutable_request_put();
                         put.set_key(key);
                         put.set_value(value);
                         CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response,
                                                client.client().kv().Txn(request, client.call_options()));
                         operation.revision = response.header().revision();
                         operation.fields["swapped"] = response.succeeded();
                         return absl::OkStatus();
                       });
}

absl::Status RegisterWorkload::Delete(LoadClient& client, const std::string& key) {
  return client.Invoke(Effect::kWrite, "delete", {{"key", key}}, [&](Operation& operation) -> absl::Status {
    pb::DeleteRangeRequest request;
    request.set_key(key);
    CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeResponse response,
                           client.client().kv().Delete(request, client.call_options()));
    operation.revision = response.header().revision();
    operation.fields["deleted"] = response.deleted();
    return absl::OkStatus();
  });
}

// Reads every key, round-robin over the members.
absl::Status RegisterWorkload::FinalRead() {
  std::vector<std::unique_ptr<LoadClient>> clients;
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    clients.push_back(std::make_unique<LoadClient>(context_, node));
  }
  const std::uint64_t keys = (operations_ / (kKeysAtATime * kOperationsPerKey) + 1) * kKeysAtATime;
  for (std::uint64_t key = 0; key < keys; ++key) {
    CAIRN_RETURN_IF_ERROR(Get(*clients[key % clients.size()], KeyName(key)));
  }
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Workload> StartRegister(const WorkloadContext& context) {
  return std::make_unique<RegisterWorkload>(context);
}

}  // namespace cairn::jepsen
