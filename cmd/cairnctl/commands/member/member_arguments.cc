#include "cmd/cairnctl/commands/member/member_arguments.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/commands/member/replace_planner.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {

absl::StatusOr<std::string> MemberArgument(const std::vector<std::string>& arguments) {
  // An empty name would match an unstarted member.
  if (arguments.size() != 1 || arguments[0].empty()) return BadArguments("member ID is not provided");
  return arguments[0];
}

absl::StatusOr<std::uint64_t> FindMember(const pb::MemberListResponse& members, const std::string& text) {
  absl::StatusOr<std::uint64_t> id = ParseUint(text, 16);
  std::vector<std::uint64_t> named;
  std::vector<std::string> all;
  for (const pb::Member& member : members.members()) {
    if (id.ok() && member.id() == *id) return id;
    if (!text.empty() && member.name() == text) named.push_back(member.id());
    all.push_back(NameAndId(member));
  }
  if (named.size() == 1) return named.front();
  if (named.size() > 1) {
    std::vector<std::string> ids;
    for (const std::uint64_t each : named) ids.push_back(fmt::format("{:x}", each));
    return BadArguments(fmt::format("several members are named {}: give one of the IDs {}", Quoted(text),
                                    JoinText(ids, ", ")));
  }
  if (id.ok()) return id;
  return BadArguments(
      fmt::format("no member has the name or ID {}; the members are {}", Quoted(text), JoinText(all, ", ")));
}

absl::StatusOr<std::uint64_t> ResolveMember(CommandContext& context, const std::string& text) {
  // An ID as `member list` prints it needs no look-up. Shorter ones may be names, such as "db1".
  constexpr std::size_t kFullIdDigits = 14;
  absl::StatusOr<std::uint64_t> id = ParseUint(text, 16);
  if (id.ok() && text.size() >= kFullIdDigits) return id;
  CAIRN_ASSIGN_OR_RETURN(const pb::MemberListResponse members,
                         context.client().cluster().MemberList(context.call_options()));
  return FindMember(members, text);
}

absl::StatusOr<std::vector<std::string>> PeerUrls(std::string_view list) {
  if (list.empty()) return BadArguments("member peer urls not provided");
  std::vector<std::string> urls = absl::StrSplit(std::string(list), ',');
  return urls;
}

absl::Status CheckPeerUrls(const std::vector<std::string>& urls) {
  for (const std::string& url : urls) {
    const std::size_t end = url.find("://");
    const std::string_view scheme = std::string_view(url).substr(0, end == std::string::npos ? 0 : end);
    if (scheme == "unix" || scheme == "unixs") continue;
    if (scheme != "http" && scheme != "https") {
      return absl::InvalidArgumentError("URL scheme must be http, https, unix, or unixs: " + url);
    }
    const std::string_view rest = std::string_view(url).substr(end + 3);
    const std::string_view address = rest.substr(0, rest.find('/'));
    const std::size_t colon = address.rfind(':');
    if (colon == std::string_view::npos || address.find(']', colon) != std::string_view::npos) {
      return absl::InvalidArgumentError("URL address does not have the form \"host:port\": " + url);
    }
    if (address.size() != rest.size()) {
      return absl::InvalidArgumentError("URL must not contain a path: " + url);
    }
  }
  return absl::OkStatus();
}

std::string MemberMessage(std::uint64_t member, std::string_view what, const pb::ResponseHeader& header) {
  return fmt::format("Member {:16x} {} cluster {:16x}", member, what, header.cluster_id());
}

}  // namespace cairn::ctl
