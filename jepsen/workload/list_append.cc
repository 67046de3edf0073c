#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <string>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::jepsen {
namespace {

using nlohmann::json;

constexpr std::uint64_t kListsAtATime = 5;
// Every read returns a whole list, so lists are kept short.
constexpr std::uint64_t kTransactionsPerKey = 40;
constexpr std::uint64_t kMaxOps = 4;

struct Op {
  std::string key;
  std::int64_t element = 0;  // 0 for a read.
};

// "3,5,7" as [3, 5, 7].
json ListOf(const std::string& value) {
  // A malformed value becomes -1, which the checker reports as an unknown element.
  json list = ParseJson("[" + value + "]");
  return list.is_array() ? list : json::array({-1});
}

class ListAppend final : public Workload {
 public:
  explicit ListAppend(const WorkloadContext& context)
      : context_(context), threads_(context, [this](LoadClient& client) { return Step(client); }) {}

  void Stop() override { threads_.Stop(); }
  absl::Status FinalRead() override;

 private:
  absl::Status Step(LoadClient& client);
  absl::Status Transact(LoadClient& client, const std::vector<Op>& ops);

  std::string KeyName(std::uint64_t number) const { return fmt::format("{}l/{}", context_.prefix, number); }

  const WorkloadContext context_;
  std::atomic<std::uint64_t> transactions_ = 0;
  std::atomic<std::int64_t> last_element_ = 0;
  ClientThreads threads_;  // Last: the threads use the other fields.
};

absl::Status ListAppend::Step(LoadClient& client) {
  const std::uint64_t generation = transactions_++ / (kListsAtATime * kTransactionsPerKey);
  std::vector<Op> ops;
  for (std::uint64_t count = client.rng().Between(1, kMaxOps); count > 0; --count) {
    Op op{.key = KeyName(generation * kListsAtATime + client.rng().Below(kListsAtATime))};
    // A transaction of etcd writes a key at most once.
    const bool written = std::any_of(
        ops.begin(), ops.end(), [&](const Op& other) { return other.key == op.key && other.element != 0; });
    if (!written && client.rng().Below(2) == 0) op.element = ++last_element_;
    ops.push_back(std::move(op));
  }
  return UnlessAborted(Transact(client, ops));
}

absl::Status ListAppend::Transact(LoadClient& client, const std::vector<Op>& ops) {
  json arguments = json::array();
  Effect effect = Effect::kRead;
  for (const Op& op : ops) {
    if (op.element != 0) effect = Effect::kWrite;
    arguments.push_back(op.element == 0 ? json{"read", op.key, nullptr} : json{"append", op.key, op.element});
  }
  return client.Invoke(
      effect, "txn", {{"ops", std::move(arguments)}}, [&](Operation& operation) -> absl::Status {
        std::vector<std::string> written;
        for (const Op& op : ops) {
          if (op.element != 0) written.push_back(op.key);
        }
        CAIRN_ASSIGN_OR_RETURN(const ReadSet seen, ReadKeys(client, written));
        pb::TxnRequest request = IfUnchanged(seen);
        for (const Op& op : ops) {
          if (op.element == 0) {
            request.add_success()->mutable_request_range()->set_key(op.key);
            continue;
          }
          const std::string& before = seen.at(op.key).value();
          pb::PutRequest& put = *request.add_success()->mutable_request_put();
          put.set_key(op.key);
          put.set_value(before.empty() ? fmt::to_string(op.element)
                                       : fmt::format("{},{}", before, op.element));
        }
        CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, Commit(client, request));
        operation.revision = response.header().revision();
        for (std::size_t i = 0; i < ops.size(); ++i) {
          if (ops[i].element != 0) continue;
          const pb::RangeResponse& read = response.responses(static_cast<int>(i)).response_range();
          operation.fields["ops"][i][2] = read.kvs_size() == 0 ? json::array() : ListOf(read.kvs(0).value());
        }
        return absl::OkStatus();
      });
}

// Reads every key, in batches, round-robin over the members.
absl::Status ListAppend::FinalRead() {
  const std::uint64_t keys = (transactions_ / (kListsAtATime * kTransactionsPerKey) + 1) * kListsAtATime;
  std::vector<std::unique_ptr<LoadClient>> clients;
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    clients.push_back(std::make_unique<LoadClient>(context_, node));
  }
  for (std::uint64_t first = 0; first < keys; first += kListsAtATime) {
    std::vector<Op> ops;
    for (std::uint64_t key = first; key < first + kListsAtATime; ++key) ops.push_back({.key = KeyName(key)});
    CAIRN_RETURN_IF_ERROR(Transact(*clients[first / kListsAtATime % clients.size()], ops));
  }
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Workload> StartListAppend(const WorkloadContext& context) {
  return std::make_unique<ListAppend>(context);
}

}  // namespace cairn::jepsen
