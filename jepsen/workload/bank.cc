#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using nlohmann::json;

constexpr std::int64_t kAccounts = 8;
constexpr std::int64_t kOpening = 100;
constexpr std::int64_t kMaxTransfer = 20;

struct Account {
  std::int64_t amount = 0;
  std::int64_t transfer = 0;

  std::string ToValue() const { return fmt::format("{} {}", amount, transfer); }
  static Account FromValue(const std::string& value) {
    const std::size_t space = value.find(' ');
    if (space == std::string::npos) return {.amount = -1, .transfer = -1};
    return {.amount = NumberIn(value.substr(0, space)), .transfer = NumberIn(value.substr(space + 1))};
  }
};

class Bank final : public Workload {
 public:
  explicit Bank(const WorkloadContext& context)
      : context_(context), threads_(context, [this](LoadClient& client) { return Step(client); }) {}

  void Stop() override { threads_.Stop(); }
  absl::Status FinalRead() override;

 private:
  absl::Status Step(LoadClient& client);
  absl::Status Open(LoadClient& client);
  absl::Status Transfer(LoadClient& client);
  absl::Status Read(LoadClient& client);

  std::string KeyName(std::int64_t account) const { return fmt::format("{}b/{}", context_.prefix, account); }
  json Show(std::int64_t account, const mvccpb::KeyValue& state) const {
    const Account seen = Account::FromValue(state.value());
    return {account, seen.amount, seen.transfer, state.mod_revision()};
  }

  const WorkloadContext context_;
  std::atomic<std::int64_t> last_transfer_ = 0;
  absl::Mutex opening_;
  std::atomic<bool> open_ = false;
  ClientThreads threads_;  // Last: the threads use the other fields.
};

absl::Status Bank::Step(LoadClient& client) {
  if (!open_) {
    const absl::MutexLock lock(&opening_);
    if (!open_) CAIRN_RETURN_IF_ERROR(Open(client));
  }
  return client.rng().Below(100) < 40 ? Read(client) : UnlessAborted(Transfer(client));
}

// Creates all accounts before any transfer. The transaction requires that none exists, so it is safe to retry
// after an unknown outcome.
absl::Status Bank::Open(LoadClient& client) {
  std::vector<std::string> keys;
  ReadSet nothing;
  for (std::int64_t account = 0; account < kAccounts; ++account) {
    keys.push_back(KeyName(account));
    nothing[keys.back()];
  }
  pb::TxnRequest request = IfUnchanged(nothing);
  for (const std::string& key : keys) {
    pb::PutRequest& put = *request.add_success()->mutable_request_put();
    put.set_key(key);
    put.set_value(Account{.amount = kOpening}.ToValue());
  }
  Operation operation{.process = client.process(), .f = "open", .start = 0, .node = client.node()};
  absl::Status status = Commit(client, request).status();
  if (!status.ok() && !absl::IsAborted(status)) return status;
  CAIRN_ASSIGN_OR_RETURN(const ReadSet seen, ReadKeys(client, keys));
  json accounts = json::array();
  for (std::int64_t account = 0; account < kAccounts; ++account) {
    accounts.push_back(Show(account, seen.at(keys[static_cast<std::size_t>(account)])));
    operation.revision = seen.at(keys[static_cast<std::size_t>(account)]).mod_revision();
  }
  operation.fields["accounts"] = std::move(accounts);
  operation.outcome = CallOutcome::kOk;
  operation.end = client.recorder().Now();
  client.recorder().Write(std::move(operation));
  open_ = true;
  return absl::OkStatus();
}

absl::Status Bank::Transfer(LoadClient& client) {
  const auto from = static_cast<std::int64_t>(client.rng().Below(kAccounts));
  const auto to = (from + 1 + static_cast<std::int64_t>(client.rng().Below(kAccounts - 1))) % kAccounts;
  const auto amount = static_cast<std::int64_t>(client.rng().Between(1, kMaxTransfer));
  const std::int64_t number = ++last_transfer_;
  json arguments = {{"transfer", number}, {"from", from}, {"to", to}, {"amount", amount}};
  return client.Invoke(
      Effect::kWrite, "transfer", std::move(arguments), [&](Operation& operation) -> absl::Status {
        CAIRN_ASSIGN_OR_RETURN(const ReadSet seen, ReadKeys(client, {KeyName(from), KeyName(to)}));
        operation.fields["accounts"] = {Show(from, seen.at(KeyName(from))), Show(to, seen.at(KeyName(to)))};
        const std::int64_t has = Account::FromValue(seen.at(KeyName(from)).value()).amount;
        const std::int64_t gets = Account::FromValue(seen.at(KeyName(to)).value()).amount;
        if (has < amount) return absl::AbortedError("insufficient balance");
        pb::TxnRequest request = IfUnchanged(seen);
        for (const auto& [account, left] : {std::pair(from, has - amount), std::pair(to, gets + amount)}) {
          pb::PutRequest& put = *request.add_success()->mutable_request_put();
          put.set_key(KeyName(account));
          put.set_value(Account{left, number}.ToValue());
        }
        CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, Commit(client, request));
        operation.revision = response.header().revision();
        return absl::OkStatus();
      });
}

absl::Status Bank::Read(LoadClient& client) {
  return client.Invoke(Effect::kRead, "read", json::object(), [&](Operation& operation) -> absl::Status {
    pb::RangeRequest request;
    request.set_key(KeyName(0));
    request.set_range_end(KeyName(kAccounts));
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                           client.client().kv().Get(request, client.call_options()));
    operation.revision = response.header().revision();
    json accounts = json::array();
    for (const mvccpb::KeyValue& state : response.kvs()) {
      const std::int64_t account = NumberIn(state.key().substr(context_.prefix.size() + 2));
      accounts.push_back(Show(account, state));
    }
    operation.fields["accounts"] = std::move(accounts);
    return absl::OkStatus();
  });
}

// Reads all accounts at each member.
absl::Status Bank::FinalRead() {
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    LoadClient client(context_, node);
    CAIRN_RETURN_IF_ERROR(Read(client));
  }
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Workload> StartBank(const WorkloadContext& context) {
  return std::make_unique<Bank>(context);
}

}  // namespace cairn::jepsen
