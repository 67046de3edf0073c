#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cmd/cairnctl/output/printer.h"

// Instructions for starting a newly added member.
namespace cairn::ctl {

using MemberViews = google::protobuf::RepeatedPtrField<pb::Member>;

struct AddedMember {
  std::uint64_t id = 0;
  std::string name;
  std::string peer_urls;  // Separated by commas, as the user wrote them.
};

// The environment variables that etcdctl prints after `member add`, quoted so that a shell reads them back.
std::string SettingsOf(const AddedMember& member, const MemberViews& members);

// A cairnd command line. The client URL has the host of the peer URL, and the scheme and port of
// `old_client_url`; if that is empty, the peer URL's scheme and port 2379.
// REQUIRES: IsPlainName(member.name).
std::string StartCommandOf(const AddedMember& member, const MemberViews& members,
                           std::string_view old_client_url);

// Whether `name` needs no quoting in a shell or in --initial-cluster.
bool IsPlainName(std::string_view name);

}  // namespace cairn::ctl
