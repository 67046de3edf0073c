#include <fmt/format.h>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using kv::client::CallKind;
using Observation = absl::StatusOr<std::string>;

constexpr char kAbsent[] = "absent";
constexpr char kOutOfRange[] = "out of range";
constexpr char kSessionExpired[] = "session expired";

// A condition that must hold at every member once a sequence has completed.
struct Expectation {
  std::vector<std::string> allowed;
  std::function<Observation(LoadClient& client)> observe;
};

pb::PutRequest PutOf(const std::string& key, const std::string& value, std::int64_t lease = 0) {
  pb::PutRequest request;
  request.set_key(key);
  request.set_value(value);
  request.set_lease(lease);
  return request;
}

Expectation ValueIs(const std::string& key, std::vector<std::string> allowed, std::int64_t revision = 0) {
  const auto get = [key, revision](LoadClient& client) -> Observation {
    pb::RangeRequest request;
    request.set_key(key);
    request.set_revision(revision);
    const auto response = client.client().kv().Get(request, client.call_options());
    if (absl::IsOutOfRange(response.status())) return kOutOfRange;
    CAIRN_RETURN_IF_ERROR(response.status());
    return response->kvs().empty() ? kAbsent : response->kvs(0).value();
  };
  return {std::move(allowed), get};
}

// Returns the revision. Acknowledges all lower sequence numbers.
Observation PutInSession(LoadClient& client, const std::string& key, std::int64_t session, int sequence) {
  pb::PutResponse response;
  const absl::Status status = client.client().caller().Converse<pb::KV::Stub>(
      CallKind::kWrite, client.call_options(), std::nullopt,
      [&](pb::KV::Stub& stub, grpc::ClientContext& context) {
        context.AddMetadata("cairn-session", fmt::to_string(session));
        context.AddMetadata("cairn-sequence", fmt::to_string(sequence));
        return stub.Put(&context, PutOf(key, ""), &response);
      });
  if (absl::IsNotFound(status)) return kSessionExpired;
  if (absl::IsOutOfRange(status)) return kOutOfRange;
  CAIRN_RETURN_IF_ERROR(status);
  return fmt::format("revision {}", response.header().revision());
}

// A retry gets the first response, or is rejected once that was acknowledged.
absl::StatusOr<Expectation> SessionRetry(LoadClient& client, const std::string& key) {
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t session,
                         client.client().caller().OpenSession(client.call_options()));
  const auto put = [key, session](LoadClient& by) { return PutInSession(by, key, session, 1); };
  CAIRN_ASSIGN_OR_RETURN(const std::string first, put(client));
  if (client.rng().Chance(1, 2)) return Expectation{{first, kSessionExpired}, put};
  CAIRN_RETURN_IF_ERROR(PutInSession(client, key, session, 2).status());
  return Expectation{{kOutOfRange, kSessionExpired}, put};
}

// A pipelined command does not take effect without its predecessor.
absl::StatusOr<Expectation> PipelineGap(LoadClient& client, const std::string& key) {
  using Stub = kv::client::v1::Session::Stub;
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t session,
                         client.client().caller().OpenSession(client.call_options()));
  kv::client::v1::PipelineRequest request;
  request.set_session(session);
  request.set_first(2);
  *request.add_commands()->mutable_request_put() = PutOf(key, "applied");
  const auto send = [&](Stub& stub, grpc::ClientContext& context) {
    const auto stream = stub.Pipeline(&context);
    kv::client::v1::PipelineResponse response;
    if (stream->Write(request)) stream->Read(&response);
    context.TryCancel();
    return stream->Finish();
  };
  client.client()
      .caller()
      .Converse<Stub>(CallKind::kWrite, client.call_options(), std::nullopt, send)
      .IgnoreError();
  return ValueIs(key, {kAbsent});
}

// A transaction that reads a future revision fails as a whole.
absl::StatusOr<Expectation> RejectedTxn(LoadClient& client, const std::string& key) {
  // This request makes the members of etcd 3.4.23 diverge, so it goes only to cairn, which has sessions.
  CAIRN_RETURN_IF_ERROR(client.client().caller().OpenSession(client.call_options()).status());
  pb::TxnRequest request;
  *request.add_success()->mutable_request_put() = PutOf(key, "applied");
  // Large entries fill log segments, and these do not grow the store.
  if (client.rng().Chance(1, 4)) {
    *request.add_success()->mutable_request_put() =
        PutOf(key + "/large", std::string(client.rng().Below(1 << 20), 'x'));
  }
  pb::RangeRequest& range = *request.add_success()->mutable_request_range();
  range.set_key(key);
  range.set_revision(std::int64_t{1} << 60);
  // Without a session, only the member that responds computes the result.
  client.client()
      .caller()
      .Call(CallKind::kWrite, client.call_options(), std::nullopt, request, &pb::KV::Stub::Txn)
      .IgnoreError();
  return ValueIs(key, {kAbsent});
}

// A key that is overwritten without its lease outlives the lease.
absl::StatusOr<Expectation> DetachedKey(LoadClient& client, const std::string& key) {
  kv::client::Lease& leases = client.client().lease();
  CAIRN_ASSIGN_OR_RETURN(const auto lease, leases.Grant(std::chrono::seconds(30), 0, client.call_options()));
  CAIRN_RETURN_IF_ERROR(client.Put(PutOf(key, "leased", lease.id())).status());
  CAIRN_RETURN_IF_ERROR(client.Put(PutOf(key, "detached")).status());
  CAIRN_RETURN_IF_ERROR(leases.Revoke(lease.id(), client.call_options()).status());
  return ValueIs(key, {"detached"});
}

// An old revision has its value, or is reported as compacted. The watch workload compacts.
absl::StatusOr<Expectation> OldRevision(LoadClient& client, const std::string& key) {
  CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse old, client.Put(PutOf(key, "old")));
  CAIRN_RETURN_IF_ERROR(client.Put(PutOf(key, "new")).status());
  return ValueIs(key, {"old", kOutOfRange}, old.header().revision());
}

// A count that the server may have cached reflects a deletion.
absl::StatusOr<Expectation> RangeCount(LoadClient& client, const std::string& key) {
  constexpr int kCounted = 50;
  pb::TxnRequest fill;
  for (int i = 0; i < kCounted; ++i)
    *fill.add_success()->mutable_request_put() = PutOf(fmt::format("{}/{}", key, i), "");
  CAIRN_RETURN_IF_ERROR(Commit(client, fill).status());
  const auto count = [prefix = key + "/"](LoadClient& by) -> Observation {
    pb::RangeRequest request;
    request.set_key(prefix);
    request.set_range_end(kv::client::PrefixEnd(prefix));
    request.set_count_only(true);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                           by.client().kv().Get(request, by.call_options()));
    return fmt::to_string(response.count());
  };
  CAIRN_RETURN_IF_ERROR(count(client).status());
  pb::DeleteRangeRequest deletion;
  deletion.set_key(fmt::format("{}/{}", key, client.rng().Below(kCounted)));
  CAIRN_RETURN_IF_ERROR(client.client().kv().Delete(deletion, client.call_options()).status());
  return Expectation{{fmt::to_string(kCounted - 1)}, count};
}

struct Contract {
  const char* name;
  absl::StatusOr<Expectation> (*prepare)(LoadClient& client, const std::string& key);
};
constexpr auto kContracts = std::to_array<Contract>({{"session-retry", SessionRetry},
                                                     {"pipeline-gap", PipelineGap},
                                                     {"rejected-txn", RejectedTxn},
                                                     {"detached-key", DetachedKey},
                                                     {"old-revision", OldRevision},
                                                     {"range-count", RangeCount}});

class Contracts final : public Workload {
 public:
  explicit Contracts(const WorkloadContext& context)
      : context_(context),
        cases_(context.clients_per_node * context.endpoints.size()),
        threads_(context, [this](LoadClient& client) { return Step(client); }) {}

  void Stop() override { threads_.Stop(); }

  // Observes each case at a different member from the one that prepared it.
  absl::Status FinalRead() override {
    for (std::size_t number = 0; number < cases_.size(); ++number) {
      LoadClient client(context_, number + 1);
      for (const std::optional<Case>& one : cases_[number]) {
        // A second attempt, since an election fails a write that is not retried.
        if (one && !Observe(client, *one).ok()) CAIRN_RETURN_IF_ERROR(Observe(client, *one));
      }
    }
    return absl::OkStatus();
  }

 private:
  struct Case {
    const char* contract;
    std::string key;
    Expectation expectation;
  };
  static constexpr std::size_t kCasesPerClient = 16;

  absl::Status Step(LoadClient& client) {
    std::this_thread::sleep_for(
        std::chrono::milliseconds(20));  // A case must last for seconds to overlap a fault.
    std::optional<Case>& slot = cases_[client.number()][client.rng().Below(kCasesPerClient)];
    if (slot && client.rng().Chance(15, 16)) return Observe(client, *slot);
    const Contract& contract = kContracts[client.rng().Below(kContracts.size())];
    const std::string key = fmt::format("{}contract/{}", context_.prefix, ++keys_);
    return client.Invoke(Effect::kWrite, "prepare", {{"contract", contract.name}, {"key", key}},
                         [&](Operation&) {
                           const absl::StatusOr<Expectation> expectation = contract.prepare(client, key);
                           if (expectation.ok()) slot = Case{contract.name, key, *expectation};
                           return expectation.status();
                         });
  }

  static absl::Status Observe(LoadClient& client, const Case& one) {
    return client.Invoke(Effect::kRead, "observe",
                         {{"contract", one.contract}, {"key", one.key}, {"allowed", one.expectation.allowed}},
                         [&](Operation& operation) {
                           const Observation value = one.expectation.observe(client);
                           if (value.ok()) operation.fields["value"] = *value;
                           return value.status();
                         });
  }

  const WorkloadContext context_;
  std::atomic<std::uint64_t> keys_ = 0;
  std::vector<std::array<std::optional<Case>, kCasesPerClient>> cases_;  // By client; used by its thread.
  ClientThreads threads_;  // Last: the threads use the other fields.
};

}  // namespace

std::unique_ptr<Workload> StartContracts(const WorkloadContext& context) {
  return std::make_unique<Contracts>(context);
}

}  // namespace cairn::jepsen
