#pragma once

#include <cstdint>
#include <string>

#include "cairn/diagnosis.pb.h"

namespace cairn::kv::diagnosis {

using cairn::v1::MemberReport;
using Reports = google::protobuf::RepeatedPtrField<MemberReport>;

// Null if there is none.
const cairn::v1::MemberReport* FindReport(const Reports& reports, std::uint64_t member);

// Its name, or its ID in hexadecimal if it has not started yet.
std::string DisplayName(const cairn::v1::MemberReport& report);

// What `from` reports of its connection to `to`; null if nothing.
const cairn::v1::MemberDetails::Link* LinkOf(const MemberReport& from, const MemberReport& to);

// Whether the most recent status has an error that contains `part`. Every version lists the alarms there.
bool HasStatusError(const Reports& all, const std::string& part);

// Whether `bytes` are 80 % of its quota or more.
bool IsNearQuota(std::int64_t bytes, const MemberReport& member);

// It responded to somebody.
bool IsRunning(const Reports& all, const MemberReport& member);
// It runs, or at least presented a certificate.
bool IsListening(const Reports& all, const MemberReport& member);
bool HasExpiredCertificate(const MemberReport& member);
// A peer knows it with another incarnation.
bool HasNewDataDirectory(const Reports& all, const MemberReport& member);
// That, or its log lacks entries that it had acknowledged.
bool HasLostData(const Reports& all, const MemberReport& member);
// It runs with intact data.
bool IsUsable(const Reports& all, const MemberReport& member);
bool HasQuorumWithout(const Reports& all, const MemberReport& member);

// Takes from `other` the parts that `reports` lacks. Adds no members.
void FillGaps(const Reports& other, Reports& reports);

}  // namespace cairn::kv::diagnosis
