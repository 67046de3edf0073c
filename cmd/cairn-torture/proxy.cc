// cairn-torture proxy: TCP proxies with a fixed delay, for externally started servers.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <utility>
#include <vector>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"
#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/network.h"
#include "raft/base/status.h"

namespace cairn::torture {
namespace {

using Route = std::pair<std::uint16_t, std::uint16_t>;

// 2.7 GB/s at a round trip of 100 ms, so the servers' flow control limits throughput before this does.
constexpr std::size_t kProxyBufferBytes = 128 << 20;

absl::Status ServeRoutes(const std::vector<Route>& routes, std::chrono::milliseconds round_trip) {
  jepsen::Network network(routes.size(), /*seed=*/1, kProxyBufferBytes);
  for (std::size_t i = 0; i < routes.size(); ++i) {
    const auto [port, target] = routes[i];
    if (std::ranges::find(routes, target, &Route::first) != routes.end()) {
      return absl::InvalidArgumentError(fmt::format("the target {} is a port of this proxy", target));
    }
    CAIRN_RETURN_IF_ERROR(network.Open(i, port, target));
    network.SetLink(network.unknown_dialer(), i, {.delay = round_trip / 2});
    network.SetLink(i, network.unknown_dialer(), {.delay = round_trip - round_trip / 2});
  }
  jepsen::InterruptOnSignals();
  network.Start();
  fmt::print("listening\n");
  std::fflush(stdout);
  while (jepsen::Pause(std::chrono::hours(1))) {
  }
  return absl::OkStatus();
}

}  // namespace

int Proxy(int argc, char** argv) {
  std::vector<std::uint16_t> ports;
  int round_trip_ms = 0;
  CLI::App app("Forwards TCP connections on loopback with a delay, until SIGINT or SIGTERM.",
               "cairn-torture proxy");
  app.add_option("--route", ports, "listen on PORT and forward to the port TARGET; may be repeated")
      ->option_text("PORT TARGET")
      ->type_size(2)
      ->allow_extra_args(false)
      ->check(CLI::Range(1, 65535))
      ->required();
  app.add_option("--round-trip", round_trip_ms, "milliseconds, half of them in each direction")
      ->check(CLI::Range(0, 60'000))
      ->required();
  if (const std::optional<int> code = ParseFlags(app, argc, argv)) return *code;
  std::vector<Route> routes;
  for (std::size_t i = 0; i + 1 < ports.size(); i += 2) routes.emplace_back(ports[i], ports[i + 1]);
  const absl::Status status = ServeRoutes(routes, std::chrono::milliseconds(round_trip_ms));
  if (status.ok()) return kPassed;
  return PrintError(status);
}

}  // namespace cairn::torture
