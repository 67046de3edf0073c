#include <fmt/format.h>

#include <chrono>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/cli/stray_arguments.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kEndpointStatusUsage = {
    .path = "endpoint status",
    .arguments = "",
    .summary = "Prints out the status of endpoints",
    .details =
        "Simple output has per endpoint: endpoint, ID, version, db size, is leader, is learner, raft term, "
        "raft index,\n"
        "raft applied index, errors. Under the name etcdctl, the columns are those of etcdctl 3.6.",
    .examples =
        "cairnctl endpoint status --cluster -w table   all members\n"
        "cairnctl endpoint status --endpoints 127.0.0.1:2379,127.0.0.1:22379",
};

struct EndpointStatusFlags {
  bool cluster = false;
  bool versions = false;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list")
        .Add("versions", &versions,
             "also show cairn's version and commit, and the supported and current cluster version");
  }
};

absl::StatusOr<EndpointStatus> QueryEndpointStatus(kv::client::Client& nodes, std::size_t i,
                                                   const kv::client::CallOptions& options,
                                                   const EndpointStatusFlags& flags) {
  EndpointStatus result{.endpoint = nodes.endpoints().name(i), .status = {}};
  CAIRN_ASSIGN_OR_RETURN(result.status, nodes.maintenance().Status(i, options));
  if (!flags.versions) return result;
  const auto version = nodes.maintenance().Version(i, options);
  result.versions.emplace();
  if (absl::IsUnimplemented(version.status())) return result;
  if (!version.ok()) return version.status();
  result.versions = {.server = version->server(),
                     .commit = version->commit(),
                     .supported_cluster_version = version->supported_cluster_version(),
                     .cluster_version = version->cluster_version()};
  return result;
}

absl::Status RunEndpointStatus(CommandContext& context, const Arguments& arguments,
                               const EndpointStatusFlags& flags) {
  CAIRN_RETURN_IF_ERROR(RejectStrayArguments(context, arguments));
  if (flags.versions && context.options().format == "protobuf") {
    return BadFeature("--versions does not support --write-out=protobuf");
  }
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<kv::client::Client> client, EndpointClient(context, flags.cluster));
  kv::client::Client& nodes = *client;
  std::vector<absl::StatusOr<EndpointStatus>> responses(nodes.endpoints().size());
  ForEachEndpoint(nodes, [&](std::size_t i) {
    responses[i] = QueryEndpointStatus(nodes, i, context.call_options(), flags);
  });

  std::vector<EndpointStatus> shown;
  for (std::size_t i = 0; i < responses.size(); ++i) {
    const std::string& name = nodes.endpoints().name(i);
    if (responses[i].ok()) {
      shown.push_back(*std::move(responses[i]));
      continue;
    }
    context.Err(fmt::format("Failed to get the status of endpoint {} ({})\n", name,
                            MessageOf(responses[i].status())));
  }
  CAIRN_RETURN_IF_ERROR(context.Write(context.printer().Status(shown)));
  return shown.size() == responses.size() ? absl::OkStatus() : ExitWith(kError);
}

constexpr Usage kEndpointHealthUsage = {
    .path = "endpoint health",
    .arguments = "",
    .summary = "Checks whether endpoints can serve",
    .details =
        "A healthy member serves a linearizable read, so it knows a leader and the leader has a majority.\n"
        "While an alarm is active, no member is healthy. A probe that restarts members should run `get "
        "health`.",
    .examples =
        "cairnctl endpoint health --cluster   all members\n"
        "cairnctl endpoint health -w json",
};

struct EndpointHealthFlags {
  bool cluster = false;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list");
  }
};

// Also fails while an alarm is active, in the words of etcdctl 3.5.
absl::Status CheckEndpointHealth(kv::client::Client& nodes, std::size_t endpoint,
                                 const kv::client::CallOptions& options) {
  CAIRN_RETURN_IF_ERROR(nodes.maintenance().Health(endpoint, options));
  const absl::StatusOr<pb::AlarmResponse> active = nodes.caller().Call(
      kv::client::CallKind::kRead, options, endpoint, pb::AlarmRequest(), &pb::Maintenance::Stub::Alarm);
  if (absl::IsPermissionDenied(active.status())) return absl::OkStatus();  // As for the read.
  if (!active.ok()) return Annotate(active.status(), "Unable to fetch the alarm list");
  std::string names;
  for (const pb::AlarmMember& alarm : active->alarms()) names += pb::AlarmType_Name(alarm.alarm()) + " ";
  return active->alarms().empty() ? absl::OkStatus() : absl::UnavailableError("Active Alarm(s): " + names);
}

absl::Status RunEndpointHealth(CommandContext& context, const Arguments& arguments,
                               const EndpointHealthFlags& flags) {
  CAIRN_RETURN_IF_ERROR(RejectStrayArguments(context, arguments));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<kv::client::Client> client, EndpointClient(context, flags.cluster));
  kv::client::Client& nodes = *client;
  std::vector<EndpointHealth> health(nodes.endpoints().size());
  ForEachEndpoint(nodes, [&](std::size_t i) {
    const auto start = std::chrono::steady_clock::now();
    const absl::Status status = CheckEndpointHealth(nodes, i, context.call_options());
    const auto took = std::chrono::steady_clock::now() - start;
    health[i] = {.endpoint = nodes.endpoints().name(i),
                 .healthy = status.ok(),
                 .took = GoDuration(std::chrono::duration_cast<std::chrono::nanoseconds>(took).count()),
                 .error = std::string(MessageOf(status))};
  });
  absl::Status shown = context.Out(context.printer().Health(health));
  for (const EndpointHealth& endpoint : health) {
    if (!endpoint.healthy) return absl::UnavailableError("unhealthy cluster");
  }
  return shown;
}

constexpr Usage kEndpointHashkvUsage = {
    .path = "endpoint hashkv",
    .arguments = "",
    .summary = "Prints the KV history hash for each endpoint",
    .details =
        "Members with the same history up to a revision, and the same compacted revision, have the same "
        "hash.",
    .examples =
        "cairnctl endpoint hashkv --cluster --rev 1234   of the history up to revision 1234, on all members",
};

struct EndpointHashKvFlags {
  bool cluster = false;
  std::int64_t revision = 0;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list")
        .Add("rev", &revision, "maximum revision to hash; 0: all revisions");
  }
};

absl::Status RunEndpointHashKv(CommandContext& context, const Arguments& arguments,
                               const EndpointHashKvFlags& flags) {
  CAIRN_RETURN_IF_ERROR(RejectStrayArguments(context, arguments));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<kv::client::Client> client, EndpointClient(context, flags.cluster));
  kv::client::Client& nodes = *client;
  std::vector<absl::StatusOr<pb::HashKVResponse>> responses(nodes.endpoints().size());
  ForEachEndpoint(nodes, [&](std::size_t i) {
    responses[i] = nodes.maintenance().HashKv(i, flags.revision, context.call_options());
  });

  std::vector<EndpointHash> shown;
  absl::Status failure;
  for (std::size_t i = 0; i < responses.size(); ++i) {
    const std::string& name = nodes.endpoints().name(i);
    if (responses[i].ok()) {
      shown.push_back({.endpoint = name, .hash = *std::move(responses[i])});
      continue;
    }
    failure = responses[i].status();
    context.Err(fmt::format("Failed to get the hash of endpoint {} ({})\n", name, MessageOf(failure)));
  }
  absl::Status written = context.Out(context.printer().Hash(shown));
  return failure.ok() ? written : failure;
}

}  // namespace

constexpr CliCommand kEndpointStatusCommand = {kEndpointStatusUsage,
                                               WithFlags<EndpointStatusFlags, RunEndpointStatus>};
constexpr CliCommand kEndpointHealthCommand = {kEndpointHealthUsage,
                                               WithFlags<EndpointHealthFlags, RunEndpointHealth>};
constexpr CliCommand kEndpointHashKvCommand = {kEndpointHashkvUsage,
                                               WithFlags<EndpointHashKvFlags, RunEndpointHashKv>};

}  // namespace cairn::ctl
