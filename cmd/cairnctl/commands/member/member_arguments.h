#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/session.h"
#include "cmd/cairnctl/output/printer.h"

// What the `member` commands have in common: their arguments, and etcdctl's words for what is wrong.
namespace cairn::ctl {

// The only argument, which names a member.
absl::StatusOr<std::string> MemberArgument(const std::vector<std::string>& arguments);

// The member with `text` as its ID in hexadecimal, or else as its name. An ID that no member has is returned
// too, for the server to reject.
absl::StatusOr<std::uint64_t> FindMember(const pb::MemberListResponse& members, const std::string& text);
// The same in the session's cluster. REQUIRES: Session::Prepare() returned OK.
absl::StatusOr<std::uint64_t> ResolveMember(Session& session, const std::string& text);

// A list separated by commas; it must not be empty.
absl::StatusOr<std::vector<std::string>> PeerUrls(std::string_view list);

// What may be the peer URLs of a new member: etcdctl asks no server about anything else.
absl::Status CheckPeerUrls(const std::vector<std::string>& urls);

// "Member 8e9e05c52164694d promoted in cluster c38836f0d9bbd24f".
std::string MemberSentence(std::uint64_t member, std::string_view what, const pb::ResponseHeader& header);

}  // namespace cairn::ctl
