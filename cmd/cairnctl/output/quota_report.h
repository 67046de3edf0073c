#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "cairn/usage.pb.h"
#include "cmd/cairnctl/output/rows.h"

namespace cairn::ctl {

using QuotaList = google::protobuf::RepeatedPtrField<v1::QuotaUsage>;

Rows QuotaRows(const QuotaList& quotas);
std::string QuotaText(const QuotaList& quotas);
nlohmann::ordered_json QuotaJson(const QuotaList& quotas);
std::string QuotaFields(const QuotaList& quotas);

}  // namespace cairn::ctl
