#pragma once

#include "kv/feature/diagnosis/checks/commands.h"
#include "kv/feature/diagnosis/checks/finding.h"
#include "kv/feature/diagnosis/checks/reports.h"

// The groups of checks that Evaluate() runs. Each appends to `out`. REQUIRES: `all` is not empty.
namespace cairn::kv::diagnosis {

void CheckConnectivity(const Reports& all, const Commands& commands, Findings& out);
// Returns whether it found a split.
bool CheckSplitHistory(const Reports& all, const Commands& commands, Findings& out);
void CheckDeclaredSize(const Reports& all, const Commands& commands, Findings& out);
void CheckStrangers(const Reports& all, const Commands& commands, Findings& out);
void CheckPlacement(const Reports& all, const Commands& commands, Findings& out);
void CheckReplaceable(const Reports& all, const Commands& commands, Findings& out);
// Returns whether the member is replacing itself, which explains its other symptoms.
bool CheckRejoining(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out);
void CheckProgress(const Reports& all, const MemberReport& member, const Commands& commands, Findings& out);
void CheckStorage(const Reports& all, const Commands& commands, Findings& out);
void CheckSpace(const Reports& all, const Commands& commands, Findings& out);
void CheckArchive(const Reports& all, const Commands& commands, Findings& out);
void CheckTls(const Reports& all, const Commands& commands, Findings& out);
void CheckSetup(const Reports& all, const Commands& commands, Findings& out);
void CheckTakeover(const MemberReport& member, const Commands& commands, Findings& out);
void CheckSharedLimits(const MemberReport& member, const Commands& commands, Findings& out);
void CheckOverload(const MemberReport& member, const Commands& commands, Findings& out);

// Sentences that name the cause of another finding, with a leading space; empty if it is unknown.
std::string WatchLagEvidence(const MemberReport& member);
std::string LargestPrefixEvidence(const Reports& all, const Commands& commands);
std::string BestSurvivorEvidence(const Reports& all);

// Whether an entry is known to be committed that no member that responds has.
bool LacksCommittedEntries(const Reports& all);

cairn::v1::LoadReport ClusterLoad(const Reports& all);

using PrefixQuotas = google::protobuf::RepeatedPtrField<cairn::v1::QuotaUsage>;
// The usage on the member that has applied the most, with the requests of all.
PrefixQuotas ClusterQuotas(const Reports& all);
void CheckPrefixQuotas(const Reports& all, const PrefixQuotas& quotas, const Commands& commands,
                       Findings& out);
// The two parts of it that `quota set` prints too.
void CheckNearMiss(const cairn::v1::QuotaUsage& quota, const Commands& commands, Findings& out);
void CheckPrefixQuotaSetup(const Reports& all, const PrefixQuotas& quotas, const Commands& commands,
                           Findings& out);

// Returns a finding for the alarm `type`, with its members and evidence filled in.
Finding RaisedAlarm(const Reports& all, const std::string& type);

// These two functions also serve a client that has no reports.
Finding NoQuorum(const std::string& evidence, const Commands& commands);
Finding CertificateExpiry(const std::string& holder, const cairn::v1::MemberDetails::Certificate& certificate,
                          const Commands& commands);

}  // namespace cairn::kv::diagnosis
