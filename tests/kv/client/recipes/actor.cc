// The client processes of tests/integration/client/recipes_faults_test.py: recipes_actor ENDPOINTS ROLE NAME.
// A consumer or worker named "killed" or "paused" signals itself while it holds its first batch or job.

#include <csignal>
#include <iostream>
#include <mutex>

#include "kv/client/recipes/consumer.h"
#include "kv/client/recipes/registry.h"
#include "kv/client/recipes/worker_pool.h"
#include "raft/base/status.h"
#include "tests/kv/client/recipes/must.h"

namespace {

using namespace std::chrono_literals;
using namespace cairn::kv::client;
using namespace cairn::kv::client::recipes;

constexpr auto kTtl = 2s;

void Print(const std::string& line) { std::cout << line + '\n' << std::flush; }

void Forever(absl::FunctionRef<absl::Status()> step) {
  while (true) {
    if (const absl::Status status = step(); !status.ok()) Print("error " + status.ToString());
    std::this_thread::sleep_for(20ms);
  }
}

void MaybeSignalSelf(const std::string& name) {
  static std::once_flag once;
  std::call_once(once, [&] {
    Print("holding");
    if (name == "killed") std::raise(SIGKILL);
    if (name == "paused") std::raise(SIGSTOP);
  });
}

// The timeout is shorter than an election, so that leader changes cause unknown outcomes.
CallOptions CallsOf(const std::string& name) { return {.timeout = name == "hasty" ? 250ms : 5000ms}; }

Topic OpenTopic(Client& client, const std::string& name) {
  while (true) {
    if (auto topic = Topic::Open(client, "t", {.partitions = 4, .call = CallsOf(name)}); topic.ok())
      return *topic;
  }
}

std::unique_ptr<JobQueue> OpenQueue(Client& client, const std::string& name) {
  return Must(JobQueue::Open(client, "q", {.max_attempts = 3, .backoff = 20ms, .call = CallsOf(name)}));
}

void Serve(Client& client, const std::string& name) {
  const auto registration = Must(Registry(client).Register("s", {.address = name}, {.ttl = kTtl}));
  Forever([&] { return registration->status(); });
}

void View(Client& client, const std::string& name) {
  const auto view = Must(Registry(client).Watch("s", {.resync_interval = name == "resyncing" ? 1s : 3600s}));
  Forever([&] {
    std::string line = fmt::format("view {}", std::chrono::steady_clock::now().time_since_epoch() / 1.0s);
    const auto instances = view->instances();
    for (const Instance& instance : *instances) line += " " + instance.id;
    Print(line);
    return view->status();
  });
}

// Message N goes to partition N mod 4. The version of the publisher's key counts its messages.
void Publish(Client& client, const std::string& name) {
  const Topic topic = OpenTopic(client, name);
  const std::string key = "published/" + name;
  Forever([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const ReadSet found, ReadSet::Read(client, {GetOp(key)}, CallsOf(name)));
    const auto number = static_cast<int>(found.At(key).version());
    etcdserverpb::TxnRequest txn;
    *txn.add_compare() = found.Unchanged(key);
    *txn.add_success() = PutOp(key, "");
    CAIRN_ASSIGN_OR_RETURN(const Published published,
                           topic.Publish(number % 4, {fmt::format("{} {}", name, number)}, txn));
    if (published.offset) Print(fmt::format("ok {} {}", number, *published.offset));
    return absl::OkStatus();
  });
}

void Consume(Client& client, const std::string& name) {
  Consumer consumer(OpenTopic(client, name), "g", {.ttl = kTtl});
  Forever([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const auto batch, consumer.Poll());
    MaybeSignalSelf(name);
    etcdserverpb::TxnRequest txn;
    for (const Message& message : batch->messages) {
      *txn.add_success() =
          PutOp(NumberedKey(fmt::format("consumed/{}/", batch->partition), message.offset), message.value);
    }
    CAIRN_RETURN_IF_ERROR(consumer.Commit(*batch, txn).status());
    Print("ok");
    return absl::OkStatus();
  });
}

// All enqueuers use the same IDs.
void Enqueue(Client& client, const std::string& name) {
  const auto queue = OpenQueue(client, name);
  int next = 0;
  Forever([&]() -> absl::Status {
    const char* const payload = next % 10 == 9 ? "poison" : next % 10 == 8 ? "flaky" : "good";
    CAIRN_RETURN_IF_ERROR(queue->Enqueue(std::to_string(next), payload).status());
    Print(fmt::format("ok {}", next++));
    return absl::OkStatus();
  });
}

void Work(Client& client, const std::string& name) {
  const auto queue = OpenQueue(client, name);
  const auto handler = [&](const Job& job,
                           const std::stop_token&) -> absl::StatusOr<etcdserverpb::TxnRequest> {
    if (job.payload == "poison" || (job.payload == "flaky" && job.attempt == 1))
      return absl::InternalError(job.payload);
    MaybeSignalSelf(name);
    Print("ok " + job.id);
    etcdserverpb::TxnRequest txn;
    *txn.add_success() = PutOp("completed/" + job.id, name);
    return txn;
  };
  const auto report = [](const absl::Status& status) { Print("error " + status.ToString()); };
  const auto pool = Must(WorkerPool::Start(*queue, handler, {.workers = 2, .ttl = kTtl, .on_error = report}));
  std::this_thread::sleep_for(1h);
}

}  // namespace

int main(int argc, char** argv) {
  CAIRN_ASSERT(argc == 4, "usage: recipes_actor ENDPOINTS ROLE NAME");
  const std::map<std::string, void (*)(Client&, const std::string&)> roles = {
      {"serve", Serve},     {"view", View},       {"publish", Publish},
      {"consume", Consume}, {"enqueue", Enqueue}, {"work", Work}};
  Client client(Must(ParseEndpoints(argv[1])));
  roles.at(argv[2])(client, argv[3]);
}
