// The rates of the recipes: recipes_bench ENDPOINTS [BACKLOG]. It leaves its keys behind.

#include <absl/strings/numbers.h>

#include <algorithm>

#include "kv/client/recipes/consumer.h"
#include "kv/client/recipes/registry.h"
#include "kv/client/recipes/worker_pool.h"
#include "tests/kv/client/recipes/must.h"

namespace {

using namespace std::chrono_literals;
using namespace cairn::kv::client;
using namespace cairn::kv::client::recipes;
using Clock = std::chrono::steady_clock;

constexpr char kRoot[] = "recipes-bench/";

std::string Value() { return std::string(100, 'v'); }

// A topic and a queue with `size` entries behind as many tombstones, and a service among size / 10 others.
struct Backlog {
  Backlog(Client& cluster, int size)
      : client(cluster),
        prefix(fmt::format("{}{}-{}/", kRoot, Clock::now().time_since_epoch().count(), size)),
        topic(Must(Topic::Open(client, "t", {.retention = size, .prefix = prefix}))),
        queue(Must(JobQueue::Open(client, "q", {.backoff = 0ms, .prefix = prefix}))) {
    for (int i = 0; i < 2 * size; i += 100) Must(topic.Publish(0, std::vector(100, Value())));
    Must(consumer.Seek(0, size + 1));
    // Written in bulk, since Enqueue() would take minutes.
    const JobKeys keys{prefix + "q/"};
    for (int first = 0; first < 2 * size; first += 50) {
      GuardedWrite write;
      for (int i = first; i < first + 50; ++i) {
        write.ops.push_back(PutOp(keys.Entry(JobKeys::kNewList, i) + "id", std::to_string(i)));
        if (i >= size) write.ops.push_back(PutOp(keys.Payload(std::to_string(i)), Value()));
        if (i % 20 == 0) write.ops.push_back(PutOp(fmt::format("{}s{}/a", prefix, i), R"({"Addr":"a"})"));
      }
      Must(TryWrite(client, write, {}));
    }
    const GuardedWrite consumed{
        .ops = {DeleteOp(keys.Entry(JobKeys::kNewList, 0), keys.Entry(JobKeys::kNewList, size)),
                PutOp(keys.Head(JobKeys::kNewList), std::to_string(size)),
                PutOp(keys.Tail(JobKeys::kNewList), std::to_string(2 * size))}};
    Must(TryWrite(client, consumed, {.timeout = 60s}));
  }

  void Enqueue() { Must(queue->Enqueue(fmt::format("new-{}", next_id++), Value())); }
  void Register() {
    Must(
        Must(Registry(client).Register(prefix + "s0", {.address = std::to_string(next_id++)}))->Deregister());
  }
  void Lookup() { Must(Registry(client).LookupHealthy(prefix + "s20")); }

  void Time(const std::string& name, absl::FunctionRef<void()> operation) {
    const auto start = Clock::now();
    operation();
    latencies[name].push_back(std::chrono::duration<double, std::milli>(Clock::now() - start).count());
  }

  void Sample() {
    Time("registry: register and deregister", [&] { Register(); });
    Time("registry: lookup", [&] { Lookup(); });
    Time("topic: publish", [&] { Must(topic.Publish(0, {Value()})); });
    Time("topic: poll and commit 10", [&] { Must(consumer.Commit(Must(consumer.Poll()).value())); });
    Time("queue: enqueue", [&] { Enqueue(); });
    Time("queue: claim and fail", [&] { Must(queue->Fail(Must(queue->Claim(*session)).value(), "error")); });
    Time("queue: claim and complete", [&] { Must(queue->Complete(Must(queue->Claim(*session)).value())); });
  }

  double Median(const std::string& name) {
    std::vector<double>& samples = latencies.at(name);
    std::ranges::sort(samples);
    return samples[samples.size() / 2];
  }

  Client& client;
  const std::string prefix;
  const Topic topic;
  const std::unique_ptr<JobQueue> queue;
  Consumer consumer{topic, "g", {.batch_max = 10}};
  const std::unique_ptr<Session> session = Must(Session::Open(client));
  std::atomic<int> next_id = 0;
  std::map<std::string, std::vector<double>> latencies;
};

// `operation` gets the number of its thread and handles `items` items.
void PrintRate(std::string_view name, int threads, int items, absl::FunctionRef<void(int)> operation) {
  std::atomic<int> done = 0;
  const auto start = Clock::now();
  std::vector<std::jthread> running;
  for (int thread = 0; thread < threads; ++thread) {
    running.emplace_back([&, thread] {
      for (; Clock::now() - start < 1s; done += items) operation(thread);
    });
  }
  running.clear();
  fmt::print("{:36} threads={} {:8.0f}/s\n", name, threads, done / ((Clock::now() - start) / 1.0s));
}

void PrintRates(Backlog& backlog) {
  const Topic topic = Must(Topic::Open(backlog.client, "rates", {.partitions = 8, .prefix = backlog.prefix}));
  PrintRate("register and deregister", 1, 1, [&](int) { backlog.Register(); });
  PrintRate("lookup", 1, 1, [&](int) { backlog.Lookup(); });
  for (const int threads : {1, 8}) {
    PrintRate("publish to one partition", threads, 1, [&](int) { Must(topic.Publish(0, {Value()})); });
    PrintRate("enqueue", threads, 1, [&](int) { backlog.Enqueue(); });
  }
  PrintRate("publish to a partition each", 8, 1, [&](int thread) { Must(topic.Publish(thread, {Value()})); });
  PrintRate("publish in batches of 100", 1, 100,
            [&](int) { Must(topic.Publish(0, std::vector(100, Value()))); });
  Consumer consumer(backlog.topic, "rates");
  const OffsetRange offsets = Must(backlog.topic.Offsets(0));
  Must(consumer.Seek(0, offsets.first));
  PrintRate("consume in batches of 100", 1, 100, [&](int) {
    const Batch batch = Must(consumer.Poll()).value();
    Must(consumer.Commit(batch));
    if (batch.messages.back().offset + 1 == offsets.end) Must(consumer.Seek(0, offsets.first));
  });
  std::atomic<int> done = 0;
  const auto start = Clock::now();
  const auto pool = Must(WorkerPool::Start(*backlog.queue, [&](const Job&, const std::stop_token&) {
    ++done;
    return etcdserverpb::TxnRequest();
  }));
  std::this_thread::sleep_for(1s);
  Must(pool->Drain(20s));
  fmt::print("{:46} {:8.0f}/s\n", "jobs in a pool of 4 workers", done / ((Clock::now() - start) / 1.0s));
}

}  // namespace

int main(int argc, char** argv) {
  int size = 10'000;
  const bool parsed = argc == 2 || (argc == 3 && absl::SimpleAtoi(argv[2], &size));
  if (!parsed || size < 2000 || size > 100'000 || size % 100 != 0) {
    fmt::print(stderr, "usage: recipes_bench ENDPOINTS [BACKLOG: a multiple of 100 from 2000 to 100000]\n");
    return 2;
  }
  Client client(Must(ParseEndpoints(argv[1])));
  Backlog small(client, size), large(client, 10 * size);
  // Interleaved, so that background load affects both alike.
  for (int i = 0; i < 400; ++i) (i % 2 == 0 ? small : large).Sample();
  fmt::print("{:36} {:8} {:8}    ratio\n", "median ms at a backlog of", size, 10 * size);
  for (const auto& [name, samples] : small.latencies) {
    const double before = small.Median(name), after = large.Median(name);
    fmt::print("{:36} {:8.2f} {:8.2f} {:8.2f}\n", name, before, after, after / before);
  }
  PrintRates(large);
}
