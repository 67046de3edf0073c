#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cmd/cairnctl/output/printer.h"

// How a member that was just added is to be started.
namespace cairn::ctl {

using MemberViews = google::protobuf::RepeatedPtrField<pb::Member>;

struct NewMember {
  std::uint64_t id = 0;
  std::string name;
  std::string peer_urls;  // Separated by commas, as the user wrote them.
};

// As variables of its environment: what etcdctl prints after `member add`, but quoted otherwise where a shell
// would not read that back.
std::string SettingsOf(const NewMember& member, const MemberViews& members);

// As a command line for a shell. It is to take clients at the host of its peer URL, with the scheme and port
// of `old_client_url`; if that is empty, with the scheme of its peer URL and port 2379. REQUIRES:
// IsPlainName(member.name).
std::string StartCommandOf(const NewMember& member, const MemberViews& members,
                           std::string_view old_client_url);

// Whether a name means itself in a shell and in --initial-cluster: letters, digits, dots, dashes,
// underscores.
bool IsPlainName(std::string_view name);

}  // namespace cairn::ctl
