#include "cmd/cairnctl/output/auth_text.h"

#include <fmt/format.h>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/kv.h"

namespace cairn::ctl {
namespace {

using google::protobuf::DynamicCastToGenerated;

struct NameList {
  const char* title;
  const google::protobuf::RepeatedPtrField<std::string>& names;
};

std::optional<NameList> NameListOf(const google::protobuf::Message& response) {
  if (const auto* user = DynamicCastToGenerated<pb::AuthUserGetResponse>(&response))
    return NameList{"Roles", user->roles()};
  if (const auto* list = DynamicCastToGenerated<pb::AuthRoleListResponse>(&response))
    return NameList{"Roles", list->roles()};
  if (const auto* list = DynamicCastToGenerated<pb::AuthUserListResponse>(&response))
    return NameList{"Users", list->users()};
  return std::nullopt;
}

std::string PermissionLines(const pb::AuthRoleGetResponse& role, authpb::Permission::Type type) {
  std::string out;
  for (const authpb::Permission& each : role.perm()) {
    if (each.permtype() != type && each.permtype() != authpb::Permission::READWRITE) continue;
    out += '\t' + RangeText(each.key(), each.range_end());
    if (!each.key().empty() && kv::client::PrefixEnd(each.key()) == each.range_end())
      out += fmt::format(" (prefix {})", PrintableName(each.key()));
    out += '\n';
  }
  return out;
}

}  // namespace

std::string RangeText(const std::string& key, const std::string& end) {
  if (end.empty()) return PrintableName(key);
  return PrintableName(end == std::string(1, '\0') ? fmt::format("[{}, <open ended>", key)
                                                   : fmt::format("[{}, {})", key, end));
}

std::string RoleText(const std::string& name, const pb::AuthRoleGetResponse& role) {
  return fmt::format("Role {}\nKV Read:\n{}KV Write:\n{}", PrintableName(name),
                     PermissionLines(role, authpb::Permission::READ),
                     PermissionLines(role, authpb::Permission::WRITE));
}

std::string NameLines(const google::protobuf::RepeatedPtrField<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out += PrintableName(name) + '\n';
  return out;
}

std::string AuthFields(const google::protobuf::Message& response) {
  std::string out;
  if (const std::optional<NameList> list = NameListOf(response)) {
    for (const std::string& name : list->names) out += ' ' + Quoted(name);
    return fmt::format("\"{}\" :{}\n", list->title, out);
  }
  if (const auto* status = DynamicCastToGenerated<pb::AuthStatusResponse>(&response)) {
    return fmt::format("\"Enabled\" : {}\n\"AuthRevision\" : {}\n", status->enabled(),
                       status->authrevision());
  }
  if (const auto* role = DynamicCastToGenerated<pb::AuthRoleGetResponse>(&response)) {
    for (const authpb::Permission& each : role->perm()) {
      // etcdctl prints two spaces before the type.
      out += fmt::format("\"PermType\" :  {}\n\"Key\" : {}\n\"RangeEnd\" : {}\n",
                         authpb::Permission::Type_Name(each.permtype()), Quoted(each.key()),
                         Quoted(each.range_end()));
    }
  }
  return out;
}

std::optional<Rows> AuthRows(const google::protobuf::Message& response) {
  Rows rows;
  if (const std::optional<NameList> list = NameListOf(response)) {
    rows.header = {list->title};
    for (const std::string& name : list->names) rows.rows.push_back({name});
  } else if (const auto* status = DynamicCastToGenerated<pb::AuthStatusResponse>(&response)) {
    rows.header = {"enabled", "auth revision"};
    rows.rows.push_back({fmt::to_string(status->enabled()), fmt::to_string(status->authrevision())});
  } else if (const auto* role = DynamicCastToGenerated<pb::AuthRoleGetResponse>(&response)) {
    rows.header = {"permission", "key", "range end"};
    for (const authpb::Permission& each : role->perm()) {
      rows.rows.push_back(
          {authpb::Permission::Type_Name(each.permtype()), Quoted(each.key()), Quoted(each.range_end())});
    }
  } else {
    return std::nullopt;
  }
  return rows;
}

}  // namespace cairn::ctl
