#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "kv/model/prefix_quota.h"
#include "kv/model/revision.h"

// Queries over the member reports, shared by the checks.
namespace cairn::kv::diagnosis {

using cairn::v1::MemberReport;
using Reports = google::protobuf::RepeatedPtrField<MemberReport>;

// Null if there is none.
const cairn::v1::MemberReport* FindReport(const Reports& reports, std::uint64_t member);

// The member's name, or its ID in hexadecimal if it has not started yet.
std::string DisplayName(const cairn::v1::MemberReport& report);

// The member's release as the changelog numbers it, or "unknown".
std::string ReleaseOf(const MemberReport& member);

// The connection to `to` as reported by `from`, or null.
const cairn::v1::MemberDetails::Link* LinkOf(const MemberReport& from, const MemberReport& to);

// Whether the most recent status has an error that contains `part`. Every version lists the alarms there.
bool HasStatusError(const Reports& all, const std::string& part);

// Whether `bytes` is at least 80 % of the member's quota.
bool IsNearBackendQuota(std::int64_t bytes, const MemberReport& member);

PrefixUsage UsageOf(const cairn::v1::QuotaUsage& quota);

// Whether the member responded to the client or to a peer.
bool IsRunning(const Reports& all, const MemberReport& member);
// Whether the member runs, or at least presented a certificate.
bool IsListening(const Reports& all, const MemberReport& member);
// Whether a call to the member failed before its deadline, which a process that hangs does not cause.
bool FailsCallsAtOnce(const Reports& all, const MemberReport& member);
bool HasExpiredCertificate(const MemberReport& member);
// Whether a peer knows the member under a different incarnation.
bool HasNewDataDirectory(const Reports& all, const MemberReport& member);
// HasNewDataDirectory(), or the member's log lacks entries that it acknowledged.
bool HasLostData(const Reports& all, const MemberReport& member);
// Whether the member runs with intact data.
bool IsUsable(const Reports& all, const MemberReport& member);
bool HasQuorumWithout(const Reports& all, const MemberReport& member);

// The last entry that the member has stored and applied, and one that it should have. That is an earlier
// commit index, since reports are not taken at the same moment.
struct Lag {
  std::uint64_t reached = 0;
  std::uint64_t due = 0;
};
Lag LagOf(const Reports& all, const MemberReport& member);

// Records the revisions of a followed etcd that a member has not forwarded, or the latest of them if they are
// very many. REQUIRES: they ascend.
void SetUnforwarded(const std::vector<Revision>& revisions, cairn::v1::MemberDetails::Takeover& takeover);

// The revisions that no member has forwarded, and that therefore came from clients of etcd, ascending. Empty
// if a running member does not say. The last writes that a member forwarded before it went down count as
// direct.
std::vector<Revision> DirectWrites(const Reports& all);

// Takes from `other` the parts that `reports` lacks. Adds no members.
void FillGaps(const Reports& other, Reports& reports);

}  // namespace cairn::kv::diagnosis
