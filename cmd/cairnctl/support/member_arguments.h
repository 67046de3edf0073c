#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/output/printer.h"

// What the `member` commands have in common: their arguments, and etcdctl's words for what is wrong.
namespace cairn::ctl {

// The member that the only argument names, in hexadecimal.
absl::StatusOr<std::uint64_t> MemberArgument(const std::vector<std::string>& arguments);

// A list separated by commas; it must not be empty.
absl::StatusOr<std::vector<std::string>> PeerUrls(std::string_view list);

// What may be the peer URLs of a new member: etcdctl asks no server about anything else.
absl::Status CheckPeerUrls(const std::vector<std::string>& urls);

// "Member 8e9e05c52164694d promoted in cluster c38836f0d9bbd24f".
std::string MemberSentence(std::uint64_t member, std::string_view what, const pb::ResponseHeader& header);

}  // namespace cairn::ctl
