// Full disks, quotas and the NOSPACE alarm.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <map>
#include <string_view>

#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/model/prefix_quota.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

std::string Mebibytes(auto bytes) {
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / (1 << 20));
}

// An upper bound after a compaction and a defragmentation, if the member has estimated its live data.
std::int64_t SizeWithoutHistory(const MemberReport& member) {
  return std::min(member.status().dbsize(), member.details().live_bytes());
}

std::string SizeEvidence(const MemberReport& member) {
  if (member.details().live_bytes() == 0) return "";
  return fmt::format(" The current keys and values take about {} of it.",
                     Mebibytes(SizeWithoutHistory(member)));
}

// With a semicolon, since a compaction fails if the history is compacted already.
std::string DiscardHistory(const Reports& all, const Commands& commands) {
  std::int64_t revision = 1;
  for (const MemberReport& member : all) revision = std::max(revision, member.status().header().revision());
  return fmt::format("{}; {}",
                     commands.Ctl(fmt::format("compaction --physical {} --command-timeout=1h", revision)),
                     commands.Ctl("defrag --cluster --command-timeout=1h"));
}

// Ends with the alarm, which returns unless every store is below its quota by then.
Commands::Remedy QuotaRemedy(const Reports& all, const Commands& commands) {
  const std::string disarm = commands.Ctl("alarm disarm");
  const bool has_alarm = HasStatusError(all, "alarm:NOSPACE");
  const auto any = [&](auto holds) { return std::ranges::any_of(all, holds); };
  if (any([](const MemberReport& each) { return IsNearBackendQuota(SizeWithoutHistory(each), each); })) {
    std::int64_t largest = 0;
    for (const MemberReport& each : all)
      largest = std::max({largest, each.status().dbsize(), each.details().quota_bytes()});
    Commands::Remedy remedy =
        commands.RaiseQuota(2 * std::min(largest, std::int64_t{1} << 60), has_alarm ? disarm : "");
    remedy.advice.insert(
        0, "The current keys fill the quota, so a compaction alone will not help. Delete keys, or ");
    return remedy;
  }
  // The size and the quota of a member without details are not both known.
  if (any([](const MemberReport& each) {
        return IsNearBackendQuota(each.status().dbsize(), each) || (each.has_status() && !each.has_details());
      })) {
    return {.advice =
                "Discard the history; watchers that are behind must list again. To keep less of it, lower "
                "--auto-compaction-retention. If the store stays full, raise --quota-backend-bytes.",
            .command = DiscardHistory(all, commands) + (has_alarm ? " && " + disarm : "")};
  }
  return {.advice = "The stores have space again. The alarm stays until it is disarmed.", .command = disarm};
}

void CheckBackendQuota(const Reports& all, const MemberReport& member, const Commands& commands,
                       Findings& out) {
  if (!IsNearBackendQuota(member.status().dbsize(), member)) return;
  const std::string name = DisplayName(member);
  const Commands::Remedy remedy = QuotaRemedy(all, commands);
  out.push_back({.check = "quota",
                 .members = {name},
                 .cause = fmt::format("The store of {} uses over 80 % of its quota", name),
                 .summary = "Stores use over 80 % of their quota",
                 .evidence = fmt::format("{} of {}.{}{}", Mebibytes(member.status().dbsize()),
                                         Mebibytes(member.details().quota_bytes()), SizeEvidence(member),
                                         LargestPrefixEvidence(all, commands)),
                 .advice = remedy.advice,
                 .command = remedy.command});
}

void CheckFormerMember(const MemberReport& member, bool is_low, Findings& out) {
  const auto& details = member.details();
  constexpr std::uint64_t kNegligibleBytes = 1 << 20;
  if (details.former_member_bytes() < kNegligibleBytes || details.directories().empty() ||
      (!is_low && details.former_member_bytes() < details.disk_free_bytes()))
    return;
  const std::string name = DisplayName(member);
  const std::string folder = details.directories(0) + "/former-member";
  out.push_back(
      {.check = "former-member",
       .members = {name},
       .cause = fmt::format("The folder former-member takes space that {} needs", name),
       .evidence = fmt::format("It has {}, and {} are free.", Mebibytes(details.former_member_bytes()),
                               Mebibytes(details.disk_free_bytes())),
       .advice = "It holds the files from before the member joined again. Unless you want to examine "
                 "them, delete it on its host.",
       .command = Commands::OnHostOf(member, "rm -r " + ShellWord(folder))});
}

// Reads and the archive pin dead bytes in a healthy cluster too, so that is a finding only when space is
// short.
void CheckPinnedSpace(const MemberReport& member, bool is_low, const Commands& commands, Findings& out) {
  const cairn::v1::StoreSpace& store = member.details().store();
  if (store.pinned_bytes() <= store.bytes() / 10 ||
      (!is_low && !IsNearBackendQuota(member.status().dbsize(), member)))
    return;
  const std::string name = DisplayName(member);
  const bool archive = store.pinned_by_archive();
  out.push_back(
      {.check = "pinned-space",
       .members = {name},
       .cause = fmt::format("{} pins space that {} needs", archive ? "The archive" : "A long read", name),
       .evidence = fmt::format("Of its store's {}, {} are dead, and {} of those are pinned.",
                               Mebibytes(store.bytes()), Mebibytes(store.dead_bytes()),
                               Mebibytes(store.pinned_bytes())),
       .advice =
           archive
               ? "The space returns once the compacted changes are archived, or after a minute. Look for "
                 "failed uploads."
               : "The space returns when the read ends. Look for a client that reads a large range slowly.",
       .command = archive ? commands.Log(member) : "ss -tni state established"});
}

void CheckWhatWaitsForSpace(const MemberReport& member, const Commands& commands, Findings& out) {
  const auto& details = member.details();
  const std::string name = DisplayName(member);
  std::string directories;
  for (const std::string& directory : details.directories()) directories += " " + ShellWord(directory);
  if (!details.waiting_write().empty()) {
    out.push_back({.check = "write-waits",
                   .severity = Severity::kCritical,
                   .members = {name},
                   .cause = fmt::format("A write of {} waits for disk space", name),
                   .summary = "Writes wait for disk space",
                   .evidence = details.waiting_write() + ".",
                   .advice = "Free space or inodes on its host, or raise its user's quota, and it continues "
                             "by itself. If nothing there can go, reclaim space through the others, and "
                             "replace it with an empty directory.",
                   .command = fmt::format("df -h{0}; df -i{0}", directories)});
  }
  if (!details.rejected_snapshot().empty()) {
    out.push_back(
        {.check = "snapshot-does-not-fit",
         .severity = Severity::kCritical,
         .members = {name},
         .cause =
             fmt::format("{} cannot catch up, because a snapshot does not fit beside its old store", name),
         .evidence = fmt::format("On {}, {}.", name, details.rejected_snapshot()),
         .advice = "Free space on its host. Otherwise stop it, empty its data directory, and replace it.",
         .command = commands.ReplaceStopped(member)});
  }
  if (details.stuck_lease() != 0) {
    out.push_back(
        {.check = "lease-cannot-expire",
         .severity = Severity::kCritical,
         .cause = fmt::format("Lease {:x} cannot expire, so its keys and locks stay", details.stuck_lease()),
         .evidence = "The disks lack the space to delete all its keys at once.",
         .advice = "Free disk space, or run the command: its error says how to delete the keys in parts.",
         .command = commands.Ctl(fmt::format("lease revoke -- {:x}", details.stuck_lease()))});
  }
}

void CheckDiskSpace(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out) {
  const auto is_low = [&](const MemberReport& each) {
    return HasStatusError(all, fmt::format("memberID:{} low on disk space", each.member().id()));
  };
  CheckFormerMember(member, is_low(member), out);
  CheckPinnedSpace(member, is_low(member), commands, out);
  if (!is_low(member) || !member.details().waiting_write().empty()) return;
  const auto& details = member.details();
  const auto low_voters =
      std::ranges::count_if(all, [&](const MemberReport& each) { return each.voter() && is_low(each); });
  const bool rejected = 2 * low_voters >= std::ranges::count_if(all, &MemberReport::voter);
  const std::string name = DisplayName(member);
  const std::string consequence = rejected ? ", and puts are rejected" : "";
  Finding finding{.check = "full-disk",
                  .severity = rejected ? Severity::kCritical : Severity::kWarning,
                  .members = {name},
                  .cause = fmt::format("The disk of {} is nearly full{}", name, consequence),
                  .summary = "Disks are nearly full" + consequence,
                  .evidence = "Free space is below --disk-low-bytes.",
                  .advice = "Free space on its host, or enlarge the disk.",
                  .command = "df -h"};
  for (const std::string& directory : details.directories()) finding.command += " " + ShellWord(directory);
  if (member.has_details()) {
    finding.evidence = fmt::format("Free space is below --disk-low-bytes: {}. The store has {}.{}",
                                   Mebibytes(details.disk_free_bytes()), Mebibytes(member.status().dbsize()),
                                   SizeEvidence(member));
  }
  const auto history = static_cast<std::uint64_t>(member.status().dbsize() - SizeWithoutHistory(member));
  if (details.live_bytes() > 0 && details.disk_free_bytes() + history >= details.disk_sufficient_bytes()) {
    finding.advice = "Discard the history, which takes enough of the space; or free space on its host.";
    finding.command = DiscardHistory(all, commands);
  }
  out.push_back(std::move(finding));
}

}  // namespace

Finding RaisedAlarm(const Reports& all, const std::string& type) {
  Finding finding{.check = "alarm", .severity = Severity::kCritical};
  for (const MemberReport& member : all) {
    if (HasStatusError(all, fmt::format("memberID:{} alarm:{}", member.member().id(), type)))
      finding.members.push_back(DisplayName(member));
  }
  finding.evidence = finding.members.empty() ? "Raised for the cluster."
                                             : fmt::format("Raised for {}.", JoinText(finding.members, ", "));
  return finding;
}

void CheckSpace(const Reports& all, const Commands& commands, Findings& out) {
  if (HasStatusError(all, "alarm:NOSPACE")) {
    const Commands::Remedy remedy = QuotaRemedy(all, commands);
    Finding& finding = out.emplace_back(RaisedAlarm(all, "NOSPACE"));
    finding.cause = "The NOSPACE alarm is active, and puts are rejected";
    finding.evidence += LargestPrefixEvidence(all, commands);
    finding.advice = remedy.advice;
    finding.command = remedy.command;
  }
  for (const MemberReport& member : all) {
    CheckWhatWaitsForSpace(member, commands, out);
    CheckDiskSpace(all, member, commands, out);
    CheckBackendQuota(all, member, commands, out);
  }
}

namespace {

void CheckPrefixUsage(const cairn::v1::QuotaUsage& quota, const Commands& commands, Findings& out) {
  if (UsageOf(quota).UsedRatio() < PrefixUsage::kNearlyFull) return;
  const std::int64_t live = UsageOf(quota).live_bytes.value_or(quota.bytes());
  const std::string bytes =
      fmt::format("{} of {} bytes, {} bytes of history", live, quota.limit_bytes(), quota.bytes() - live);
  out.push_back(
      {.check = "prefix-quota",
       .cause = fmt::format("The prefix {} has used 80 % of its quota or more", PrefixText(quota.prefix())),
       .evidence =
           fmt::format("It has {} and {}{} keys. {} of its {} requests failed for lack of space.", bytes,
                       quota.keys(), quota.limit_keys() > 0 ? fmt::format(" of {}", quota.limit_keys()) : "",
                       quota.rejections(), quota.requests()),
       .advice = "Raise the quota, or delete keys. Deleted and overwritten values count as history until a "
                 "compaction, which root can start at once.",
       .command = commands.Ctl("quota list")});
}

// The size that the member's store can reach; infinite if it is unknown.
double CapacityOf(const MemberReport& member) {
  const auto& details = member.details();
  double bytes = std::numeric_limits<double>::infinity();
  if (details.disk_free_bytes() > 0)
    bytes = static_cast<double>(details.disk_free_bytes()) + static_cast<double>(member.status().dbsize());
  return details.quota_bytes() > 0 ? std::min(bytes, static_cast<double>(details.quota_bytes())) : bytes;
}

}  // namespace

PrefixQuotas ClusterQuotas(const Reports& all) {
  const auto newest = std::ranges::max_element(all, {}, [](const MemberReport& each) {
    return each.has_details() ? each.status().raftappliedindex() : 0;
  });
  if (newest == all.end()) return {};
  PrefixQuotas quotas = newest->details().quotas();
  std::map<std::string_view, cairn::v1::QuotaUsage*> by_prefix;
  for (cairn::v1::QuotaUsage& quota : quotas) by_prefix[quota.prefix()] = &quota;
  for (const MemberReport& member : all) {
    if (&member == &*newest) continue;
    for (const cairn::v1::QuotaUsage& own : member.details().quotas()) {
      const auto sum = by_prefix.find(own.prefix());
      if (sum == by_prefix.end()) continue;
      sum->second->set_requests(sum->second->requests() + own.requests());
      sum->second->set_rejections(sum->second->rejections() + own.rejections());
    }
  }
  return quotas;
}

void CheckNearMiss(const cairn::v1::QuotaUsage& quota, const Commands& commands, Findings& out) {
  if (quota.near_miss().empty()) return;
  out.push_back(
      {.check = "prefix-quota-unused",
       .cause = fmt::format("The quota of '{}' matches no key and no role", PrefixText(quota.prefix())),
       .evidence = fmt::format("'{}' does, and has no quota.", PrefixText(quota.near_miss())),
       .advice = "A prefix is compared byte for byte. Remove this quota, and set it for that prefix.",
       .command = commands.Ctl("quota list -w json")});
}

// Only notes: a job of the operator's may compact, and tenants seldom fill their quotas all at once.
void CheckPrefixQuotaSetup(const Reports& all, const PrefixQuotas& quotas, const Commands& commands,
                           Findings& out) {
  if (quotas.empty() || all.empty()) return;
  const auto keeps_all =
      std::ranges::find_if(all, [](const auto& each) { return each.details().keeps_all_history(); });
  if (keeps_all != all.end()) {
    out.push_back(
        {.check = "prefix-quota-no-compaction",
         .severity = Severity::kNote,
         .cause = "There is no automatic compaction, so history will fill the prefix quotas",
         .evidence = DisplayName(*keeps_all) + " keeps all history.",
         .advice = "Unless root compacts regularly, start each member with --auto-compaction-retention=1h.",
         .command = commands.Ctl("quota list")});
  }
  constexpr double kIndexAndDeadBytes = 5.0 / 3;
  double allowed = 0;
  for (const auto& quota : quotas)
    allowed += kIndexAndDeadBytes * PrefixUsage::kMaxMultiple * static_cast<double>(quota.limit_bytes());
  const MemberReport& smallest = *std::ranges::min_element(all, {}, CapacityOf);
  if (allowed <= CapacityOf(smallest)) return;
  out.push_back(
      {.check = "prefix-quotas-exceed-disk",
       .severity = Severity::kNote,
       .cause = "The prefix quotas allow more than a store can hold",
       .evidence = fmt::format(
           "With history and indexes they can take {:.0f} MB, and the disk or --quota-backend-bytes "
           "limits {} to {:.0f} MB.",
           allowed / 1e6, DisplayName(smallest), CapacityOf(smallest) / 1e6),
       .advice = "A full store stops all tenants. Lower the quotas, or give the members more space.",
       .command = commands.Ctl("quota list")});
}

void CheckPrefixQuotas(const Reports& all, const PrefixQuotas& quotas, const Commands& commands,
                       Findings& out) {
  constexpr std::size_t kMaxFindings = 20;
  for (const auto check : {&CheckPrefixUsage, &CheckNearMiss}) {
    for (const std::size_t before = out.size(); const cairn::v1::QuotaUsage& quota : quotas) {
      if (out.size() < before + kMaxFindings) check(quota, commands, out);
    }
  }
  CheckPrefixQuotaSetup(all, quotas, commands, out);
}

}  // namespace cairn::kv::diagnosis
