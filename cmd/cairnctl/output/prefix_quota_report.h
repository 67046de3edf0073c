#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "cairn/usage.pb.h"
#include "cmd/cairnctl/output/rows.h"

namespace cairn::ctl {

using PrefixQuotaList = google::protobuf::RepeatedPtrField<v1::QuotaUsage>;

Rows QuotaRows(const PrefixQuotaList& quotas);
std::string QuotaText(const PrefixQuotaList& quotas);
nlohmann::ordered_json QuotaJson(const PrefixQuotaList& quotas);
std::string QuotaFields(const PrefixQuotaList& quotas);

}  // namespace cairn::ctl
