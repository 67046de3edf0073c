#pragma once

#include <cstdint>
#include <string>

#include "cairn/diagnosis.pb.h"

namespace cairn::kv::diagnosis {

using Reports = google::protobuf::RepeatedPtrField<cairn::v1::MemberReport>;

// Null if there is none.
const cairn::v1::MemberReport* FindReport(const Reports& reports, std::uint64_t member);

// Its name, or its ID in hexadecimal if it has not started yet.
std::string DisplayName(const cairn::v1::MemberReport& report);

// Takes from `other` the parts that `reports` lacks. Adds no members.
void FillGaps(const Reports& other, Reports& reports);

}  // namespace cairn::kv::diagnosis
