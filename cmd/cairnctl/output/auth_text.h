#pragma once

#include <optional>
#include <string>

#include "cmd/cairnctl/output/rows.h"

namespace cairn::ctl {

// Format responses of the Auth service for `-w simple`.
std::string RangeText(const std::string& key, const std::string& end);
std::string RoleText(const std::string& name, const pb::AuthRoleGetResponse& role);
std::string NameLines(const google::protobuf::RepeatedPtrField<std::string>& names);

// Format an Auth response, without its header, for `-w fields` and `-w table`. Empty if it has no body.
std::string AuthFields(const google::protobuf::Message& response);
std::optional<Rows> AuthRows(const google::protobuf::Message& response);

}  // namespace cairn::ctl
