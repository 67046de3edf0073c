#include "kv/feature/diagnosis/checks/reports.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace cairn::kv::diagnosis {
namespace {

bool AnyLinkTo(const Reports& all, const MemberReport& member, auto holds) {
  return std::ranges::any_of(all, [&](const MemberReport& other) {
    const auto* const link = LinkOf(other, member);
    return link != nullptr && holds(*link);
  });
}

constexpr std::int64_t kMaxRevisionBits = 1 << 18;

std::vector<Revision> UnforwardedOf(const cairn::v1::MemberDetails::Takeover& takeover) {
  std::vector<Revision> revisions;
  const std::string& bits = takeover.unforwarded();
  for (std::size_t i = 0; i < 8 * bits.size(); ++i) {
    if ((static_cast<unsigned char>(bits[i / 8]) >> (i % 8) & 1) != 0)
      revisions.emplace_back(takeover.first_unforwarded() + static_cast<std::int64_t>(i));
  }
  return revisions;
}

}  // namespace

const cairn::v1::MemberReport* FindReport(const Reports& reports, std::uint64_t member) {
  for (const auto& report : reports) {
    if (report.member().id() == member) return &report;
  }
  return nullptr;
}

std::string DisplayName(const cairn::v1::MemberReport& report) {
  return report.member().name().empty() ? fmt::format("{:x}", report.member().id()) : report.member().name();
}

std::string ReleaseOf(const MemberReport& member) {
  return member.version().server().empty() ? "unknown" : member.version().server();
}

const cairn::v1::MemberDetails::Link* LinkOf(const MemberReport& from, const MemberReport& to) {
  for (const auto& link : from.details().links()) {
    if (link.to() == to.member().id()) return &link;
  }
  return nullptr;
}

// A lagging member may list alarms that have ended.
bool HasStatusError(const Reports& all, const std::string& part) {
  const auto newest = std::ranges::max_element(
      all, {}, [](const MemberReport& each) { return each.status().raftappliedindex(); });
  return newest != all.end() && std::ranges::any_of(newest->status().errors(), [&](const std::string& error) {
           return error.contains(part);
         });
}

bool IsNearBackendQuota(std::int64_t bytes, const MemberReport& member) {
  const std::int64_t quota = member.details().quota_bytes();
  return quota > 0 && bytes >= quota / 5 * 4;
}

PrefixUsage UsageOf(const cairn::v1::QuotaUsage& quota) {
  return {.max_bytes = quota.limit_bytes(),
          .max_keys = quota.limit_keys(),
          .bytes = quota.bytes(),
          .keys = quota.keys(),
          .live_bytes = quota.has_live_bytes() ? std::optional(quota.live_bytes()) : std::nullopt};
}

bool IsRunning(const Reports& all, const MemberReport& member) {
  return member.has_version() || member.has_status() ||
         AnyLinkTo(all, member, [](const auto& link) { return link.error().empty(); });
}

bool IsListening(const Reports& all, const MemberReport& member) {
  const bool waits = AnyLinkTo(all, member, [](const auto& link) { return link.waits_to_join(); });
  return (member.has_presented_certificate() && !waits) || IsRunning(all, member);
}

bool FailsCallsAtOnce(const Reports& all, const MemberReport& member) {
  return AnyLinkTo(all, member, [](const auto& link) { return !link.error().empty() && !link.timed_out(); });
}

bool HasExpiredCertificate(const MemberReport& member) {
  const auto expired = [](const auto& certificate) { return certificate.seconds_left() <= 0; };
  if (!member.has_details())
    return member.has_presented_certificate() && expired(member.presented_certificate());
  // A CA file may have others beside the expired one, and then breaks nothing.
  return std::ranges::any_of(member.details().certificates(),
                             [&](const auto& each) { return expired(each) && !each.authority(); });
}

bool HasNewDataDirectory(const Reports& all, const MemberReport& member) {
  const std::uint64_t own = member.details().incarnation();
  // An empty member exits once it has asked its peers.
  if (own == 0)
    return AnyLinkTo(all, member,
                     [](const auto& link) { return link.new_directory() || link.waits_to_join(); });
  return AnyLinkTo(all, member,
                   [own](const auto& link) { return link.incarnation() != 0 && link.incarnation() != own; });
}

bool HasLostData(const Reports& all, const MemberReport& member) {
  return HasNewDataDirectory(all, member) ||
         (IsRunning(all, member) &&
          AnyLinkTo(all, member, [](const auto& link) { return link.lost_entries(); }));
}

bool IsUsable(const Reports& all, const MemberReport& member) {
  return IsRunning(all, member) && !HasLostData(all, member) && member.details().corruption().empty();
}

bool HasQuorumWithout(const Reports& all, const MemberReport& member) {
  const auto others = std::ranges::count_if(
      all, [&](const MemberReport& each) { return &each != &member && each.voter() && IsUsable(all, each); });
  return 2 * others > std::ranges::count_if(all, &MemberReport::voter);
}

Lag LagOf(const Reports& all, const MemberReport& member) {
  Lag lag{.reached = member.status().raftappliedindex()};
  for (const MemberReport& other : all) {
    lag.due = std::max(lag.due, other.details().earlier_commit());
    const auto* const link = LinkOf(other, member);
    if (link != nullptr && link->match() > 0) lag.reached = std::min(lag.reached, link->match());
  }
  return lag;
}

void SetUnforwarded(const std::vector<Revision>& revisions, cairn::v1::MemberDetails::Takeover& takeover) {
  if (revisions.empty()) return;
  const std::int64_t last = revisions.back().value();
  const std::int64_t first = std::max(revisions.front().value(), last - kMaxRevisionBits + 1);
  std::string bits(static_cast<std::size_t>(last - first) / 8 + 1, '\0');
  for (const Revision revision : revisions) {
    if (revision.value() < first) continue;
    const auto i = static_cast<std::size_t>(revision.value() - first);
    bits[i / 8] = static_cast<char>(bits[i / 8] | 1 << (i % 8));
  }
  takeover.set_first_unforwarded(first);
  takeover.set_unforwarded(std::move(bits));
}

std::vector<Revision> DirectWrites(const Reports& all) {
  std::optional<std::vector<Revision>> direct;
  for (const MemberReport& member : all) {
    if (!IsRunning(all, member) || member.details().takeover().lacks_flag()) continue;
    std::vector<Revision> own = UnforwardedOf(member.details().takeover());
    if (direct) std::erase_if(own, [&](Revision each) { return !std::ranges::binary_search(*direct, each); });
    direct = std::move(own);
  }
  return std::move(direct).value_or(std::vector<Revision>());
}

void FillGaps(const Reports& other, Reports& reports) {
  for (auto& report : reports) {
    const auto* const found = FindReport(other, report.member().id());
    if (found == nullptr) continue;
    // A member that has lost its data knows no names and no client URLs.
    if (report.member().name().empty()) report.mutable_member()->set_name(found->member().name());
    if (report.member().clienturls().empty())
      *report.mutable_member()->mutable_clienturls() = found->member().clienturls();
    if (!report.has_version() && found->has_version()) *report.mutable_version() = found->version();
    if (!report.has_status() && found->has_status()) {
      *report.mutable_status() = found->status();
      report.clear_error();
    }
    if (!report.has_details() && found->has_details()) *report.mutable_details() = found->details();
    if (!report.has_presented_certificate() && found->has_presented_certificate())
      *report.mutable_presented_certificate() = found->presented_certificate();
  }
}

}  // namespace cairn::kv::diagnosis
