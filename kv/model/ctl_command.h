#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

#include "kv/model/member.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"

// The cairnctl commands that findings, log lines and errors suggest. Each names its cluster, because the
// shell that it is pasted into may select another one.
namespace cairn::kv {

// `endpoints` is a list with commas. If it is empty, the command has a placeholder, and fails until the
// reader replaces that. `arguments` must be quoted already. They come last, since they may end the flags with
// "--".
inline std::string CtlCommand(std::string_view endpoints, std::string_view arguments) {
  return fmt::format("cairnctl --endpoints={} {}", endpoints.empty() ? "CLIENT-URL" : ShellWord(endpoints),
                     arguments);
}

// The same with the client URLs of the voters.
inline std::string CtlCommand(const Members& members, std::string_view arguments) {
  std::vector<std::string> urls;
  for (const MemberInfo& member : members.members) {
    if (members.config.IsVoter(member.id)) urls.append_range(member.client_urls);
  }
  return CtlCommand(JoinText(urls, ","), arguments);
}

}  // namespace cairn::kv
