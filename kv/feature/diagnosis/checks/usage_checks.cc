// Overload, and the clients and prefixes behind other findings.

#include <fmt/format.h>

#include <algorithm>

#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/model/text.h"
#include "kv/telemetry/usage/load_meter.h"
#include "kv/telemetry/usage/size_table.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

using cairn::v1::LoadRow;

// Both must hold: a few slow requests are no overload, and neither are many fast ones.
constexpr double kOverloadInFlight = 64;
constexpr double kOverloadWaitSeconds = 0.1;

// With a smaller share, an origin is one of many and not the cause.
constexpr double kMinNamedShare = 0.05;

// Describes the client, user and prefix with the highest `measure`.
std::string NameOrigins(std::string_view label, const cairn::v1::LoadReport& load, auto measure,
                        auto describe) {
  if (load.needs_root()) return " Naming the clients needs the root role.";
  std::vector<std::string> parts;
  const auto add = [&](std::string_view kind, const usage::LoadRows& rows) {
    const auto most = std::ranges::max_element(rows, {}, measure);
    if (most == rows.end() || most->name().empty() || measure(*most) <= 0) return;
    if (measure(*most) < kMinNamedShare * measure(load.total())) return;
    parts.push_back(fmt::format("{} {} ({})", kind, ShellWord(most->name()), describe(measure(*most))));
  };
  add("client", load.clients());
  add("connection", load.connections());
  add("user", load.users());
  add("prefix", load.prefixes());
  return parts.empty() ? "" : fmt::format(" {}: {}.", label, JoinText(parts, ", "));
}

std::string HeaviestOrigins(const cairn::v1::LoadReport& load) {
  const auto weight = [](LoadRow row) {
    row.clear_watch_lag();  // A stalled watcher delays nobody.
    return usage::WeightOf(row);
  };
  const auto share = [&](double part) { return fmt::format("{:.0f} %", 100 * part / weight(load.total())); };
  return NameOrigins("Most load", load, weight, share);
}

std::string NameHolder(const cairn::v1::LimitShortage& shortage) {
  return fmt::format("Client {}{} held the most{}.", ShellWord(shortage.address()),
                     shortage.user().empty() ? "" : " of user " + ShellWord(shortage.user()),
                     shortage.held() == 0 ? "" : fmt::format(": {}", shortage.held()));
}

}  // namespace

void CheckOverload(const MemberReport& member, const Commands& commands, Findings& out) {
  const LoadRow& total = member.details().load().total();
  const bool queued =
      total.waiting_seconds() >= kOverloadInFlight && usage::MeanWaitSeconds(total) >= kOverloadWaitSeconds;
  // Without a leader, requests wait however few they are.
  if ((!queued && total.rejected() < 1) || member.status().leader() == 0) return;
  const std::string name = DisplayName(member);
  out.push_back(
      {.check = "overload",
       .members = {name},
       .cause = fmt::format("{} gets more requests than it can serve promptly", name),
       .summary = "Members get more requests than they can serve promptly",
       .evidence =
           fmt::format("{:.0f} requests per second wait {:.0f} ms on average, and {:.0f} are rejected.{}",
                       total.requests(), 1000 * usage::MeanWaitSeconds(total), total.rejected(),
                       HeaviestOrigins(member.details().load())),
       .advice = "Slow down or stop the heaviest client, unless another finding explains the delay.",
       .command = commands.Ctl("top --once")});
}

const char* AdviceOn(const cairn::v1::LimitShortage& shortage) {
  // Unlike all else that clients share, leases and sessions outlive the client's process.
  if (shortage.limit() == "leases") {
    return "Make that client reuse or revoke its leases; restarting it frees none. A tenant's limit follows "
           "its number of keys (docs/operating/tenants.md).";
  }
  if (shortage.limit() == "sessions")
    return "Make that client reuse or close its sessions; restarting it frees none.";
  return "Restart or slow down that client. If it needs that much, raise the limit "
         "(docs/operating/sizing.md).";
}

void CheckSharedLimits(const MemberReport& member, const Commands& commands, Findings& out) {
  const cairn::v1::LoadReport& load = member.details().load();
  const std::string name = DisplayName(member);
  for (const cairn::v1::LimitShortage& shortage : load.shortages()) {
    out.push_back(
        {.check = "shared-limit",
         .members = {name},
         .cause = fmt::format("{} was at or near its limit on {} in the last minute", name, shortage.limit()),
         .evidence =
             fmt::format("{} Rejections since the member started: {}.",
                         load.needs_root() ? "Naming the client needs the root role." : NameHolder(shortage),
                         shortage.rejections()),
         .advice = AdviceOn(shortage),
         .command = commands.Ctl("top --once")});
  }
}

std::string WatchLagEvidence(const MemberReport& member) {
  return NameOrigins(
      "Furthest behind", member.details().load(),
      [](const LoadRow& row) { return static_cast<double>(row.watch_lag()); },
      [](double lag) { return fmt::format("{:.0f} revisions", lag); });
}

std::string LargestPrefixEvidence(const Reports& all, const Commands& commands) {
  const MemberReport& member = *std::ranges::max_element(
      all, {}, [](const MemberReport& each) { return usage::BytesOf(each.details().sizes().total()); });
  const cairn::v1::SizeReport& sizes = member.details().sizes();
  const std::uint64_t total = usage::BytesOf(sizes.total());
  if (total == 0) return "";
  if (!sizes.unfinished() && std::cmp_less(total, member.status().dbsize() / 10))
    return fmt::format(
        " Keys and their history take only {} bytes. The rest is leases, which `{}` counts, "
        "or removed data.",
        total, commands.Ctl("lease list"));
  std::vector<std::string> parts;
  for (const cairn::v1::PrefixSize& size : sizes.largest())
    parts.push_back(fmt::format("{} ({} %)", ShellWord(size.prefix()), 100 * usage::BytesOf(size) / total));
  if (!sizes.unfinished())
    return fmt::format(" Largest prefixes, with their history: {}.", JoinText(parts, ", "));
  return fmt::format(" Largest prefixes in the {} MiB scanned so far: {}; `{}` scans all.", total >> 20,
                     JoinText(parts, ", "), commands.Ctl("du"));
}

cairn::v1::LoadReport ClusterLoad(const Reports& all) {
  cairn::v1::LoadReport sum;
  for (const MemberReport& member : all) usage::AddReport(member.details().load(), sum);
  usage::KeepHeaviest(sum);
  // A single member with a stale auth state does not hide the others' lists.
  const auto withholds = [](const MemberReport& each) { return each.details().load().needs_root(); };
  sum.set_needs_root(sum.users().empty() && std::ranges::any_of(all, withholds));
  return sum;
}

}  // namespace cairn::kv::diagnosis
