#pragma once

#include <optional>
#include <string>

#include "cmd/cairnctl/output/rows.h"

namespace cairn::ctl {

// For the simple format.
std::string RangeText(const std::string& key, const std::string& end);
std::string RoleText(const std::string& name, const pb::AuthRoleGetResponse& role);
std::string NameLines(const google::protobuf::RepeatedPtrField<std::string>& names);

// What a response of the Auth service holds besides its header; empty if nothing.
std::string AuthFields(const google::protobuf::Message& response);
std::optional<Rows> AuthRows(const google::protobuf::Message& response);

}  // namespace cairn::ctl
