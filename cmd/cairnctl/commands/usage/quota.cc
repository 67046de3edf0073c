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
#include "cmd/cairnctl/output/prefix_quota_report.h"
#include "cmd/cairnctl/output/table.h"
#include "kv/config/byte_size.h"
#include "kv/model/prefix_quota.h"
#include "kv/model/text.h"
#include "kv/telemetry/diagnosis/checks.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kQuotaSetUsage = {
    .path = "quota set",
    .arguments = "<prefix>",
    .summary = "Limits the bytes and keys below a prefix",
    .details =
        "--bytes limits the live data, in which a key counts its name, its value and 64 bytes. With history, "
        "the\n"
        "prefix can take three times as much. Warns of a prefix that looks mistyped. Needs root.\n"
        "In an upgraded cluster, the first quota needs all members and rules out a downgrade to 0.4.0, and\n"
        "--bytes includes the history until `cluster finish-upgrade`.",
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

int PrintQuotas(CommandContext& context, const v1::ListQuotasResponse& response, const std::string& simple) {
  const std::string& format = context.options().format;
  if (format == "protobuf") return context.Out(response.SerializeAsString());
  if (format == "table") return context.Out(DrawTable(QuotaRows(response.quotas())));
  if (format == "fields") return context.Out(QuotaFields(response.quotas()));
  if (!format.starts_with("json")) return context.Out(simple);
  return context.Out(nlohmann::ordered_json{{"quotas", QuotaJson(response.quotas())}}.dump() + "\n");
}

class QuotaSetCommand final : public Command {
 public:
  const Usage& usage() const override { return kQuotaSetUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("bytes", &bytes_, "a size such as 500MB or 2GiB; G, Gi and GiB are powers of 1024")
        .Add("keys", &keys_, "the most keys, or 0 for no limit; without the flag, an existing limit stays");
    flags_ = &flags;
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1) return context.Fail(BadArguments("quota set takes one prefix"));
    const std::uint64_t bytes = kv::ParseByteSize(bytes_).value_or(0);
    if (bytes == 0 || bytes > INT64_MAX)
      return context.Fail(BadArguments("--bytes needs a size above 0, such as 500MB or 2GiB"));
    if (keys_ < 0) return context.Fail(BadArguments("--keys cannot be negative"));
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);
    v1::SetQuotaRequest request;
    request.set_prefix(parsed.arguments[0]);
    request.set_limit_bytes(static_cast<std::int64_t>(bytes));
    request.set_limit_keys(keys_);
    request.set_keep_key_limit(!flags_->IsSet("keys"));
    const auto set = CallForUsage(context, kv::client::CallKind::kWrite, &v1::Space::Stub::SetQuota, request);
    if (!set.ok()) return context.Fail(set.status());
    absl::StatusOr<v1::ListQuotasResponse> counted = AwaitCount(context, request.prefix());
    if (!counted.ok())
      return context.Fail(Annotate(counted.status(), "the quota was set, but its usage is unknown"));
    WarnOfQuotaSetup(context, AddRequestsOfAllMembers(context, *counted->mutable_quotas()), request.prefix());
    if (kv::diagnosis::UsageOf(counted->quotas(0)).UsedRatio() > 1)
      context.Err("Warning: the prefix is already above this quota, so puts are rejected\n");
    return PrintQuotas(context, *counted, QuotaText(counted->quotas()));
  }

 private:
  // Returns that quota alone, after a few seconds also if it is still being counted.
  static absl::StatusOr<v1::ListQuotasResponse> AwaitCount(CommandContext& context,
                                                           const std::string& prefix) {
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

  const FlagSet* flags_ = nullptr;
  std::string bytes_;
  std::int64_t keys_ = 0;
};

class QuotaListCommand final : public Command {
 public:
  const Usage& usage() const override { return kQuotaListUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty()) return context.Fail(BadArguments("quota list takes no arguments"));
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);
    absl::StatusOr<v1::ListQuotasResponse> response = ListQuotas(context);
    if (!response.ok()) return context.Fail(response.status());
    if (!response->quotas().empty()) AddRequestsOfAllMembers(context, *response->mutable_quotas());
    return PrintQuotas(context, *response, QuotaText(response->quotas()));
  }
};

class QuotaRemoveCommand final : public Command {
 public:
  const Usage& usage() const override { return kQuotaRemoveUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1) return context.Fail(BadArguments("quota remove takes one prefix"));
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);
    v1::RemoveQuotaRequest request;
    request.set_prefix(parsed.arguments[0]);
    const auto response =
        CallForUsage(context, kv::client::CallKind::kWrite, &v1::Space::Stub::RemoveQuota, request);
    if (!response.ok()) return context.Fail(response.status());
    const std::string prefix = kv::PrefixText(request.prefix());
    if (context.options().format == "protobuf") return context.Out(response->SerializeAsString());
    if (context.options().format.starts_with("json"))
      return context.Out(nlohmann::ordered_json{{"removed", prefix}}.dump() + "\n");
    return context.Out(fmt::format("Quota of {} removed\n", prefix));
  }
};

}  // namespace

std::unique_ptr<Command> NewQuotaSetCommand() { return std::make_unique<QuotaSetCommand>(); }
std::unique_ptr<Command> NewQuotaListCommand() { return std::make_unique<QuotaListCommand>(); }
std::unique_ptr<Command> NewQuotaRemoveCommand() { return std::make_unique<QuotaRemoveCommand>(); }

}  // namespace cairn::ctl
