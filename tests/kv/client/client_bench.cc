// The C++ side of tests/bench/client_calls.py: client_bench ENDPOINTS fill|cache|shared|separate COUNT.
// It prints its figures on one line.

#include <fmt/format.h>

#include <algorithm>
#include <list>
#include <numeric>
#include <thread>

#include "kv/client/cache.h"
#include "kv/client/transaction.h"
#include "tests/kv/client/recipes/must.h"

namespace {

using namespace std::chrono_literals;
using namespace cairn::kv::client;
using recipes::Must;
using Clock = std::chrono::steady_clock;

double MillisecondsSince(Clock::time_point start) {
  return std::chrono::duration<double, std::milli>(Clock::now() - start).count();
}

void Fill(Client& client, int keys) {
  GuardedWrite write;
  for (int i = 1; i <= keys; ++i) {
    write.ops.push_back(PutOp(fmt::format("cache/{:09}", i), std::string(100, 'v')));
    if (i % 100 == 0 || i == keys) Must(TryWrite(client, std::exchange(write, {}), {.timeout = 60s}));
  }
}

// Prints the milliseconds.
void LoadCache(Client& client, int keys) {
  Must(client.Get("connect"));
  const auto start = Clock::now();
  const auto cache = Must(Cache::Open(client, "cache/"));
  fmt::print("{:.1f}\n", MillisecondsSince(start));
  CAIRN_ASSERT(std::cmp_equal(cache->size(), keys), "{} keys", cache->size());
}

// Prints the increments per second, and the mean and the longest of their times in milliseconds.
void Contend(const std::vector<Endpoint>& endpoints, std::size_t threads, std::size_t client_count) {
  std::list<Client> clients;
  for (std::size_t i = 0; i < client_count; ++i) {
    Client& client =
        clients.emplace_back(endpoints, ChannelOptions{.own_connection = true}, i % endpoints.size());
    Must(client.Put("n", "0"));
  }
  std::vector<std::vector<double>> times(threads);
  const auto start = Clock::now();
  const auto increment = [](Transaction& txn) {
    txn.Put("n", std::to_string(std::stoll(*txn.Get("n")) + 1));
  };
  {
    std::vector<std::jthread> running;
    for (std::size_t i = 0; i < threads; ++i) {
      running.emplace_back([&, i] {
        Client& client = *std::next(clients.begin(), static_cast<std::ptrdiff_t>(i % client_count));
        for (auto began = Clock::now(); began < start + 10s; began = Clock::now()) {
          Must(Transact(client, {"n"}, increment, {.timeout = 60s}));
          times[i].push_back(MillisecondsSince(began));
        }
      });
    }
  }
  const double seconds = MillisecondsSince(start) / 1000;
  std::vector<double> all;
  for (const std::vector<double>& own : times) all.append_range(own);
  CAIRN_ASSERT(Must(clients.front().Get("n")) == std::to_string(all.size()), "{} increments", all.size());
  const auto count = static_cast<double>(all.size());
  fmt::print("{:.0f} {:.1f} {:.1f}\n", count / seconds, std::reduce(all.begin(), all.end()) / count,
             std::ranges::max(all));
}

}  // namespace

int main(int argc, char** argv) {
  CAIRN_ASSERT(argc == 4, "usage: client_bench ENDPOINTS fill|cache|shared|separate COUNT");
  const std::vector<Endpoint> endpoints = Must(ParseEndpoints(argv[1]));
  const std::string mode = argv[2];
  const int count = std::stoi(argv[3]);
  Client client(endpoints);
  if (mode == "fill") {
    Fill(client, count);
  } else if (mode == "cache") {
    LoadCache(client, count);
  } else {
    const auto threads = static_cast<std::size_t>(count);
    Contend(endpoints, threads, mode == "shared" ? 1 : threads);
  }
}
