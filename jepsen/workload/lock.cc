#include "kv/client/lock.h"

#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint64_t kLocks = 3;
constexpr seconds kTtl{2};
constexpr std::uint64_t kMaxWrites = 5;

enum class Fencing { kOn, kOff };

// The state that a lock holder keeps after dropping its session.
struct LockHolder {
  std::string lock;
  std::int64_t token = 0;
  pb::Compare still_held;
};

class LockWorkload final : public Workload {
 public:
  LockWorkload(const WorkloadContext& context, Fencing fencing)
      : context_(context),
        fencing_(fencing),
        threads_(context, [this](LoadClient& client) { return Step(client); }) {}

  void Stop() override {
    stop_.request_stop();
    threads_.Stop();
  }
  absl::Status FinalRead() override { return absl::OkStatus(); }

 private:
  absl::Status Step(LoadClient& client);
  absl::Status Acquire(LoadClient& client, kv::client::Lock& lock, const std::string& name);
  // `meanwhile` runs between the read and the write.
  absl::Status Write(
      LoadClient& client, const LockHolder& holder, absl::FunctionRef<void()> meanwhile = [] {});
  void Release(LoadClient& client, const LockHolder& holder, Nanoseconds held_until);
  // Returns early when the workload stops.
  void Sleep(milliseconds time);

  const WorkloadContext context_;
  const Fencing fencing_;
  std::stop_source stop_;
  std::atomic<std::int64_t> last_value_ = 0;
  ClientThreads threads_;  // Last: the threads use the other fields.
};

absl::Status LockWorkload::Step(LoadClient& client) {
  const std::string name = fmt::format("{}k/{}", context_.prefix, client.rng().Below(kLocks));
  CAIRN_ASSIGN_OR_RETURN(
      std::unique_ptr<kv::client::Session> session,
      kv::client::Session::Open(client.client(), {.ttl = kTtl, .call = client.call_options()}));
  std::atomic<Nanoseconds> lost = std::numeric_limits<Nanoseconds>::max();
  std::optional<kv::client::Lock> lock(std::in_place, *session, name);
  CAIRN_RETURN_IF_ERROR(Acquire(client, *lock, name));
  std::optional<std::stop_callback<std::function<void()>>> on_lost;
  on_lost.emplace(lock->lost(), [&] { lost = client.recorder().Now(); });
  const LockHolder holder{.lock = name, .token = lock->token(), .still_held = lock->StillHeld()};
  const bool pauses = client.rng().Chance(1, 20);
  for (std::uint64_t writes = client.rng().Between(1, kMaxWrites);
       writes > 0 && lost > client.recorder().Now(); --writes) {
    if (!Write(client, holder).ok()) break;
  }
  if (pauses) {
    (void)Write(client, holder, [&] {
      // Simulates a pause: no keepalives, and no notification of the expiry.
      on_lost.reset();
      lock.reset();
      session.reset();
      Sleep(kTtl * 3);
    });
    Release(client, holder, client.recorder().Now());
    return absl::OkStatus();
  }
  Release(client, holder, std::min<Nanoseconds>(lost, client.recorder().Now()));
  on_lost.reset();
  (void)lock->Release(client.call_options());
  return session->Close(client.call_options());
}

absl::Status LockWorkload::Acquire(LoadClient& client, kv::client::Lock& lock, const std::string& name) {
  return client.Invoke(Effect::kRead, "acquire", {{"lock", name}}, [&](Operation& operation) -> absl::Status {
    CAIRN_RETURN_IF_ERROR(
        lock.Acquire({.cancel = stop_.get_token(), .timeout = kTtl * 10, .call = client.call_options()}));
    operation.fields["token"] = lock.token();
    return absl::OkStatus();
  });
}

absl::Status LockWorkload::Write(LoadClient& client, const LockHolder& holder,
                                 absl::FunctionRef<void()> meanwhile) {
  const std::int64_t value = ++last_value_;
  const std::string key = holder.lock + "-protected";
  nlohmann::json arguments = {{"lock", holder.lock}, {"token", holder.token}, {"value", value}};
  return client.Invoke(Effect::kWrite, "write", std::move(arguments),
                       [&](Operation& operation) -> absl::Status {
                         CAIRN_ASSIGN_OR_RETURN(const ReadSet seen, ReadKeys(client, {key}));
                         operation.fields["saw"] = seen.at(key).mod_revision();
                         meanwhile();
                         pb::TxnRequest request;
                         if (fencing_ == Fencing::kOn) *request.add_compare() = holder.still_held;
                         pb::PutRequest& put = *request.add_success()->mutable_request_put();
                         put.set_key(key);
                         put.set_value(fmt::to_string(value));
                         CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, Commit(client, request));
                         operation.revision = response.header().revision();
                         return absl::OkStatus();
                       });
}

void LockWorkload::Release(LoadClient& client, const LockHolder& holder, Nanoseconds held_until) {
  // Sends no request; records when the holder stops relying on the lock.
  (void)client.Invoke(Effect::kRead, "release",
                      {{"lock", holder.lock}, {"token", holder.token}, {"held_until", held_until}},
                      [](Operation&) { return absl::OkStatus(); });
}

void LockWorkload::Sleep(milliseconds time) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any timer;
  timer.wait_for(lock, stop_.get_token(), time, [] { return false; });
}

}  // namespace

std::unique_ptr<Workload> StartLock(const WorkloadContext& context) {
  return std::make_unique<LockWorkload>(context, Fencing::kOn);
}
std::unique_ptr<Workload> StartLockUnfenced(const WorkloadContext& context) {
  return std::make_unique<LockWorkload>(context, Fencing::kOff);
}

}  // namespace cairn::jepsen
