#include "cmd/cairnctl/support/member_arguments.h"

#include <fmt/format.h>

#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {

absl::StatusOr<std::uint64_t> MemberArgument(const std::vector<std::string>& arguments) {
  if (arguments.size() != 1) return BadArguments("member ID is not provided");
  absl::StatusOr<std::uint64_t> id = ParseUint(arguments[0], 16);
  if (id.ok()) return id;
  return BadArguments(fmt::format("bad member ID arg ({}), expecting ID in Hex", MessageOf(id.status())));
}

absl::StatusOr<std::vector<std::string>> PeerUrls(std::string_view list) {
  if (list.empty()) return BadArguments("member peer urls not provided");
  std::vector<std::string> urls;
  while (true) {
    const std::size_t comma = list.find(',');
    urls.emplace_back(list.substr(0, comma));
    if (comma == std::string_view::npos) return urls;
    list.remove_prefix(comma + 1);
  }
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

std::string MemberSentence(std::uint64_t member, std::string_view what, const pb::ResponseHeader& header) {
  return fmt::format("Member {:16x} {} cluster {:16x}", member, what, header.cluster_id());
}

}  // namespace cairn::ctl
