#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/output/printer.h"

// Argument parsing and etcdctl's messages for the `member` commands.
namespace cairn::ctl {

// Returns the only argument, a member's ID or name.
absl::StatusOr<std::string> MemberArgument(const std::vector<std::string>& arguments);

// Resolves `text` as a hexadecimal ID, or else as a name. An unknown ID is returned too, for the server to
// reject.
absl::StatusOr<std::uint64_t> FindMember(const pb::MemberListResponse& members, const std::string& text);
// Like FindMember(), with the cluster's member list. REQUIRES: CommandContext::Prepare() returned OK.
absl::StatusOr<std::uint64_t> ResolveMember(CommandContext& context, const std::string& text);

// Splits a comma-separated list, and rejects an empty one.
absl::StatusOr<std::vector<std::string>> PeerUrls(std::string_view list);

// Validates peer URLs on the client, as etcdctl does.
absl::Status CheckPeerUrls(const std::vector<std::string>& urls);

// "Member 8e9e05c52164694d promoted in cluster c38836f0d9bbd24f".
std::string MemberMessage(std::uint64_t member, std::string_view what, const pb::ResponseHeader& header);

}  // namespace cairn::ctl
