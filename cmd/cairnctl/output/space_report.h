// The dead bytes of a member's store and the usage of prefix quotas, for `du`, `quota` and `doctor`.

#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "cairn/usage.pb.h"
#include "cmd/cairnctl/output/rows.h"

namespace cairn::ctl {

// One line, or none if the dead bytes are negligible. `member` must be printable.
std::string DeadBytesText(std::string_view member, const v1::StoreSpace& space);
nlohmann::ordered_json StoreSpaceJson(const v1::StoreSpace& space);

using PrefixQuotaList = google::protobuf::RepeatedPtrField<v1::QuotaUsage>;

Rows QuotaRows(const PrefixQuotaList& quotas);
std::string QuotaText(const PrefixQuotaList& quotas);
nlohmann::ordered_json QuotaJson(const PrefixQuotaList& quotas);
std::string QuotaFields(const PrefixQuotaList& quotas);

}  // namespace cairn::ctl
