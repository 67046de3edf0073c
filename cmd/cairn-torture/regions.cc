// cairn-torture regions: latency at each member of a running cluster, with and without the leader's region.

#include <absl/functional/function_ref.h>
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"
#include "jepsen/cluster/interrupt.h"
#include "kv/client/endpoint.h"
#include "kv/client/proto.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::torture {
namespace {

namespace pb = kv::client::pb;

constexpr char kRegionsKey[] = "/demo/regions";
constexpr std::chrono::seconds kRegionsCallTimeout{5};
constexpr std::chrono::seconds kRegionsRetryTimeout{30};

// One member and a client beside it, which never fails over to another member.
class Region {
 public:
  Region(const kv::client::Endpoint& endpoint, pid_t process)
      : channel_(kv::client::MakeChannel(endpoint, {})), process_(process) {}

  absl::Status Write(const std::string& value) const {
    pb::PutRequest request;
    request.set_key(kRegionsKey);
    request.set_value(value);
    return Call<pb::KV>(&pb::KV::Stub::Put, request).status();
  }

  absl::Status ReadLinearizable(const std::string& expected) const {
    pb::RangeRequest request;
    request.set_key(kRegionsKey);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response, Call<pb::KV>(&pb::KV::Stub::Range, request));
    if (response.kvs_size() == 1 && response.kvs(0).value() == expected) return absl::OkStatus();
    return absl::DataLossError(fmt::format("{} does not have the value that was written last", kRegionsKey));
  }

  absl::Status ReadLocal() const {
    pb::RangeRequest request;
    request.set_key(kRegionsKey);
    request.set_serializable(true);
    return Call<pb::KV>(&pb::KV::Stub::Range, request).status();
  }

  bool IsLeader() const {
    const auto status = Call<pb::Maintenance>(&pb::Maintenance::Stub::Status, pb::StatusRequest());
    return status.ok() && status->leader() == status->header().member_id();
  }

  absl::Status Signal(int number) const {
    if (kill(process_, number) == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("cannot signal process {}: {}", process_, ErrnoText(errno)));
  }

 private:
  template <typename Service, typename Request, typename Response>
  absl::StatusOr<Response> Call(grpc::Status (Service::Stub::*method)(grpc::ClientContext*, const Request&,
                                                                      Response*),
                                const Request& request) const {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kRegionsCallTimeout);
    Response response;
    const grpc::Status status = (*Service::NewStub(channel_).*method)(&context, request, &response);
    if (status.ok()) return response;
    return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
  }

  std::shared_ptr<grpc::Channel> channel_;
  pid_t process_;
};

double MillisecondsSince(std::chrono::steady_clock::time_point start) {
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - start).count();
}

// Milliseconds until `request` succeeds, with the retries that an election makes necessary.
absl::StatusOr<double> TimeWithRetries(absl::FunctionRef<absl::Status()> request) {
  const auto start = std::chrono::steady_clock::now();
  while (!jepsen::interrupted) {
    absl::Status status = request();
    if (status.ok()) return MillisecondsSince(start);
    const bool transient = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
    if (!transient || std::chrono::steady_clock::now() > start + kRegionsRetryTimeout) return status;
    jepsen::Pause(std::chrono::milliseconds(5));
  }
  return absl::CancelledError("interrupted");
}

absl::StatusOr<double> MedianLatency(absl::FunctionRef<absl::Status()> request) {
  std::array<double, 5> latencies{};
  for (double& latency : latencies) {
    CAIRN_ASSIGN_OR_RETURN(latency, TimeWithRetries(request));
  }
  std::ranges::sort(latencies);
  return latencies[latencies.size() / 2];
}

absl::StatusOr<std::size_t> LeadingRegion(const std::vector<Region>& regions,
                                          std::optional<std::size_t> lost) {
  std::size_t leader = 0;
  const auto find = [&] {
    for (leader = 0; leader < regions.size(); ++leader) {
      if (leader != lost && regions[leader].IsLeader()) return absl::OkStatus();
    }
    return absl::UnavailableError("none of the endpoints is the leader");
  };
  CAIRN_RETURN_IF_ERROR(TimeWithRetries(find).status());
  return leader;
}

absl::StatusOr<std::string> LatencyTable(const std::vector<Region>& regions, std::optional<std::size_t> lost,
                                         const std::string& value) {
  std::string table =
      fmt::format("{:<18}{:>11}{:>20}{:>13}\n", "median latency", "write", "linearizable read", "local read");
  for (std::size_t i = 0; i < regions.size(); ++i) {
    if (i == lost) {
      table += fmt::format("region {}  lost\n", i + 1);
      continue;
    }
    const Region& region = regions[i];
    CAIRN_ASSIGN_OR_RETURN(const double write, MedianLatency([&] { return region.Write(value); }));
    CAIRN_ASSIGN_OR_RETURN(const double read, MedianLatency([&] { return region.ReadLinearizable(value); }));
    CAIRN_ASSIGN_OR_RETURN(const double local, MedianLatency([&] { return region.ReadLocal(); }));
    table += fmt::format("region {}  {:<8}{:>8.1f} ms{:>17.1f} ms{:>10.1f} ms\n", i + 1,
                         region.IsLeader() ? "leader" : "follower", write, read, local);
  }
  return table;
}

absl::StatusOr<std::string> MeasureOutage(const std::vector<Region>& regions, std::size_t lost,
                                          const std::string& value) {
  const auto start = std::chrono::steady_clock::now();
  CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, LeadingRegion(regions, lost));
  CAIRN_RETURN_IF_ERROR(TimeWithRetries([&] { return regions[leader].Write(value); }).status());
  const double failover = MillisecondsSince(start);
  CAIRN_ASSIGN_OR_RETURN(const std::string table, LatencyTable(regions, lost, value));
  return fmt::format("region {} leads, and acknowledged a write after {:.0f} ms\n\n{}", leader + 1, failover,
                     table);
}

absl::Status ShowRegions(const std::string& list, const std::vector<pid_t>& processes) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<kv::client::Endpoint> endpoints, kv::client::ParseEndpoints(list));
  if (endpoints.size() < 3 || endpoints.size() != processes.size()) {
    return absl::InvalidArgumentError(
        "--endpoints takes three members or more, and --pids one process for each");
  }
  std::vector<Region> regions;
  for (std::size_t i = 0; i < endpoints.size(); ++i) regions.emplace_back(endpoints[i], processes[i]);
  CAIRN_ASSIGN_OR_RETURN(const std::string table,
                         LatencyTable(regions, std::nullopt, "written before the outage"));
  fmt::print("{}", table);

  // Not SIGKILL: a lost region resets no connections, so the others have to wait for their election timeout.
  const std::string value = "written during the outage";
  CAIRN_ASSIGN_OR_RETURN(const std::size_t lost, LeadingRegion(regions, std::nullopt));
  fmt::print("\nregion {}, the leader's, stops responding (SIGSTOP)\n", lost + 1);
  CAIRN_RETURN_IF_ERROR(regions[lost].Signal(SIGSTOP));
  const absl::StatusOr<std::string> outage = MeasureOutage(regions, lost, value);
  CAIRN_RETURN_IF_ERROR(regions[lost].Signal(SIGCONT));
  CAIRN_RETURN_IF_ERROR(outage.status());
  fmt::print("{}", *outage);  // Only after SIGCONT: a closed stdout ends the program.
  CAIRN_ASSIGN_OR_RETURN(const double back,
                         TimeWithRetries([&] { return regions[lost].ReadLinearizable(value); }));
  fmt::print("\nregion {} is back, and read the value {} after {:.0f} ms\n", lost + 1, value, back);
  return absl::OkStatus();
}

}  // namespace

int Regions(int argc, char** argv) {
  std::string endpoints;
  std::vector<pid_t> processes;
  CLI::App app(
      "Measures write and read latency at each member of a cluster on this machine. Then it pauses the\n"
      "leader, measures again and resumes it. It writes the key /demo/regions.",
      "cairn-torture regions");
  app.add_option("--endpoints", endpoints, "client endpoints, separated by commas")->required();
  app.add_option("--pids", processes, "the members' processes, in the same order")
      ->delimiter(',')
      ->check(CLI::PositiveNumber)
      ->required();
  if (const std::optional<int> code = ParseFlags(app, argc, argv)) return *code;
  // No signal may end this program while a member is paused.
  jepsen::InterruptOnSignals();
  signal(SIGHUP, SIG_IGN);
  const absl::Status status = ShowRegions(endpoints, processes);
  if (status.ok()) return kPassed;
  fmt::print(stderr, "Error: {}\n", MessageOf(status));
  return absl::IsDataLoss(status) ? kFailed : kUndecided;
}

}  // namespace cairn::torture
