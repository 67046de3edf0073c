#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "cairn/diagnosis.grpc.pb.h"
#include "cairn/usage.grpc.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "cmd/cairnctl/output/rows.h"
#include "cmd/cairnctl/output/space_report.h"
#include "kv/config/flag_syntax.h"
#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/model/prefix_quota.h"
#include "kv/model/text.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

constexpr Usage kQuotaSetUsage = {
    .path = "quota set",
    .arguments = "<prefix>",
    .summary = "Limits the bytes and keys below a prefix",
    .details =
        "--bytes limits the live data, in which a key counts its name, its value and 64 bytes. With history, "
        "the\n"
        "prefix can take three times as much. Warns of a prefix that looks mistyped. Needs root.",
    .examples =
        "cairnctl quota set /shop/ --bytes 2GiB\n"
        "cairnctl quota set /shop/ --bytes 500MB --keys 100000",
};

constexpr Usage kQuotaListUsage = {
    .path = "quota list",
    .arguments = "",
    .summary = "Lists the quotas with their usage",
    .details =
        "A user sees the quotas whose whole prefix it may read. ~ marks a size that is being counted.\n"
        "BYTES includes the history, and LIVE does not. USED is the part of the tightest limit.\n"
        "Requests are those of the members that respond, since each has started.",
    .examples = "cairnctl quota list -w table",
};

constexpr Usage kQuotaRemoveUsage = {
    .path = "quota remove",
    .arguments = "<prefix>",
    .summary = "Removes the quota of a prefix",
    .details = "The keys stay. Needs root.",
    .examples = "cairnctl quota remove /shop/",
};

// Best effort: otherwise they stay those of the member that responded. Returns the diagnosis, or an empty
// one.
v1::DiagnoseResponse AddRequestsOfAllMembers(CommandContext& context, PrefixQuotaList& quotas) {
  auto cluster = CallForUsage(context, kv::client::CallKind::kRead, &v1::Diagnosis::Stub::Diagnose,
                              v1::DiagnoseRequest());
  if (!cluster.ok()) {
    context.Err(
        fmt::format("Warning: the requests are those of one member: {}\n", MessageOf(cluster.status())));
    return {};
  }
  std::map<std::string_view, const v1::QuotaUsage*> sums;
  for (const v1::QuotaUsage& sum : cluster->quotas()) sums[sum.prefix()] = &sum;
  for (v1::QuotaUsage& quota : quotas) {
    const v1::QuotaUsage* const sum = sums[quota.prefix()];
    if (sum == nullptr) continue;
    quota.set_requests(sum->requests());
    quota.set_rejections(sum->rejections());
  }
  return *std::move(cluster);
}

void WarnOfQuotaSetup(CommandContext& context, const v1::DiagnoseResponse& cluster,
                      const std::string& prefix) {
  const kv::diagnosis::Commands commands(cluster.members(), {});
  kv::diagnosis::Findings findings;
  const auto own = std::ranges::find(cluster.quotas(), prefix, &v1::QuotaUsage::prefix);
  if (own != cluster.quotas().end()) kv::diagnosis::CheckNearMiss(*own, commands, findings);
  kv::diagnosis::CheckPrefixQuotaSetup(cluster.members(), cluster.quotas(), commands, findings);
  for (const auto& each : findings)
    context.Err(
        kv::EscapeUnprintable(fmt::format("Warning: {}. {} {}", each.cause, each.evidence, each.advice)) +
        "\n");
}

absl::Status PrintQuotas(CommandContext& context, const v1::ListQuotasResponse& response,
                         const std::string& simple) {
  const std::string& format = context.options().format;
  if (format == "protobuf") return context.Write(response.SerializeAsString());
  if (format == "table") return context.Write(DrawTable(QuotaRows(response.quotas())));
  if (format == "fields") return context.Write(QuotaFields(response.quotas()));
  if (!format.starts_with("json")) return context.Write(simple);
  return context.Write(DumpJson(nlohmann::ordered_json{{"quotas", QuotaJson(response.quotas())}}) + "\n");
}

struct QuotaSetFlags {
  std::string bytes;
  std::int64_t keys = 0;

  void AddTo(FlagSet& flags) {
    flags.Add("bytes", &bytes, "a size such as 500MB or 2GiB; G, Gi and GiB are powers of 1024")
        .Add("keys", &keys, "the most keys, or 0 for no limit; without the flag, an existing limit stays");
  }
};

// Returns that quota alone, after a few seconds also if it is still being counted.
absl::StatusOr<v1::ListQuotasResponse> AwaitCount(CommandContext& context, const std::string& prefix) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
    CAIRN_ASSIGN_OR_RETURN(const v1::ListQuotasResponse all, ListQuotas(context));
    const auto own = std::ranges::find(all.quotas(), prefix, &v1::QuotaUsage::prefix);
    if (own == all.quotas().end()) return absl::AbortedError("it has been removed meanwhile");
    if (own->counting() && std::chrono::steady_clock::now() < deadline) continue;
    v1::ListQuotasResponse one;
    *one.mutable_header() = all.header();
    *one.add_quotas() = *own;
    return one;
  }
}

absl::Status RunQuotaSet(CommandContext& context, const Arguments& arguments, const QuotaSetFlags& flags) {
  if (arguments.size() != 1) return BadArguments("quota set takes one prefix");
  const std::uint64_t bytes = kv::ParseByteSize(flags.bytes).value_or(0);
  if (bytes == 0 || bytes > INT64_MAX)
    return BadArguments("--bytes needs a size above 0, such as 500MB or 2GiB");
  if (flags.keys < 0) return BadArguments("--keys cannot be negative");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  v1::SetQuotaRequest request;
  request.set_prefix(arguments[0]);
  request.set_limit_bytes(static_cast<std::int64_t>(bytes));
  request.set_limit_keys(flags.keys);
  request.set_keep_key_limit(!context.flags().IsSet("keys"));
  CAIRN_RETURN_IF_ERROR(
      CallForUsage(context, kv::client::CallKind::kWrite, &v1::Space::Stub::SetQuota, request).status());
  absl::StatusOr<v1::ListQuotasResponse> counted = AwaitCount(context, request.prefix());
  if (!counted.ok()) return Annotate(counted.status(), "the quota was set, but its usage is unknown");
  WarnOfQuotaSetup(context, AddRequestsOfAllMembers(context, *counted->mutable_quotas()), request.prefix());
  if (kv::diagnosis::UsageOf(counted->quotas(0)).UsedRatio() > 1)
    context.Err("Warning: the prefix is already above this quota, so puts are rejected\n");
  return PrintQuotas(context, *counted, QuotaText(counted->quotas()));
}

absl::Status RunQuotaList(CommandContext& context, const Arguments& arguments) {
  if (!arguments.empty()) return BadArguments("quota list takes no arguments");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(v1::ListQuotasResponse response, ListQuotas(context));
  if (!response.quotas().empty()) AddRequestsOfAllMembers(context, *response.mutable_quotas());
  return PrintQuotas(context, response, QuotaText(response.quotas()));
}

absl::Status RunQuotaRemove(CommandContext& context, const Arguments& arguments) {
  if (arguments.size() != 1) return BadArguments("quota remove takes one prefix");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  v1::RemoveQuotaRequest request;
  request.set_prefix(arguments[0]);
  CAIRN_ASSIGN_OR_RETURN(const auto response, CallForUsage(context, kv::client::CallKind::kWrite,
                                                           &v1::Space::Stub::RemoveQuota, request));
  const std::string prefix = kv::PrefixText(request.prefix());
  if (context.options().format == "protobuf") return context.Write(response.SerializeAsString());
  if (context.options().format.starts_with("json"))
    return context.Write(DumpJson(nlohmann::ordered_json{{"removed", prefix}}) + "\n");
  return context.Write(fmt::format("Quota of {} removed\n", prefix));
}

}  // namespace

constexpr CliCommand kQuotaSetCommand = {kQuotaSetUsage, WithFlags<QuotaSetFlags, RunQuotaSet>};
constexpr CliCommand kQuotaListCommand = {kQuotaListUsage, WithoutFlags<RunQuotaList>};
constexpr CliCommand kQuotaRemoveCommand = {kQuotaRemoveUsage, WithoutFlags<RunQuotaRemove>};

}  // namespace cairn::ctl
