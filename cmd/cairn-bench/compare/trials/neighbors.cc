#include <fmt/format.h>

#include <array>
#include <optional>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "jepsen/cluster/process.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

struct Neighbors {
  ComparedLoad quiet;
  ComparedLoad flood;
};

// In this order, because a flood's background work outlasts it.
constexpr std::array kNeighbors = {
    Neighbors{ComparedLoad::kQuietBesideRanges, ComparedLoad::kFloodOfRanges},
    Neighbors{ComparedLoad::kQuietBesideSmallPuts, ComparedLoad::kFloodOfSmallPuts},
    Neighbors{ComparedLoad::kQuietBesideLargePuts, ComparedLoad::kFloodOfLargePuts}};

// The load runs until it is killed.
std::vector<std::string> FloodCommand(const LoadOptions& load, const Servers& servers) {
  std::vector<std::string> targets;
  for (const kv::client::Endpoint& endpoint : servers.endpoints()) targets.push_back(endpoint.target);
  return {"/proc/self/exe",
          load.operation,
          fmt::format("--endpoints={}", JoinText(targets, ",")),
          fmt::format("--clients={}", load.clients),
          fmt::format("--channels={}", load.channels),
          fmt::format("--key-size={}", load.key_size),
          fmt::format("--key-space={}", load.key_space),
          load.operation == "range" ? fmt::format("--range-size={}", load.range_size)
                                    : fmt::format("--value-size={}", load.value_size),
          "--timeout=60",
          "--duration=86400"};
}

absl::Status MeasureNeighbors(BenchTarget target, const TrialContext& context) {
  const CompareOptions& options = context.options;
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(target, options, context.directory));
  LoadDriver driver("neighbors", target, servers->endpoints(), context.comparison);
  CAIRN_RETURN_IF_ERROR(driver.Fill(OptionsOf(ComparedLoad::kPut, options)).status());
  BenchComparison unrecorded;  // The flood would count as noise from another process.
  LoadDriver beside_flood("neighbors", target, servers->endpoints(), unrecorded);
  for (const Neighbors& loads : kNeighbors) {
    LoadOptions quiet = OptionsOf(loads.quiet, options);
    quiet.channels = 3;
    quiet.warm_up *= 3;
    quiet.duration *= 2;
    quiet.timeout = std::chrono::minutes(1);  // A failed request has no latency.
    // In one process, gRPC would queue the quiet client's responses behind the flood's.
    jepsen::Process flood({.command = FloodCommand(OptionsOf(loads.flood, options), *servers),
                           .log = servers->directory() + "/flood.log"});
    CAIRN_RETURN_IF_ERROR(flood.Start());
    CAIRN_ASSIGN_OR_RETURN(Measurement measurement, beside_flood.Run(NameOf(loads.quiet), quiet));
    if (const std::optional<jepsen::ExitStatus> end = flood.PollExit())
      return absl::InternalError(fmt::format("{}: the load {}", NameOf(loads.flood), end->description()));
    driver.Record(loads.quiet, std::move(measurement));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunNeighborTrial(const TrialContext& context) {
  if (context.options.secure) return absl::OkStatus();  // The flood has no credentials.
  for (int round = 0; round < context.options.neighbor_rounds; ++round) {
    CAIRN_RETURN_IF_ERROR(MeasureNeighbors(BenchTarget::kCairn, context));
    CAIRN_RETURN_IF_ERROR(MeasureNeighbors(BenchTarget::kEtcd, context));
  }
  return absl::OkStatus();
}

}  // namespace cairn::bench
