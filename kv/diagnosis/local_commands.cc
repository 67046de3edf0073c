#include "kv/diagnosis/local_commands.h"

#include <algorithm>
#include <string>

namespace cairn::kv::diagnosis {
namespace {

bool IsLocalNode(const cairn::v1::MemberReport& report) {
  const std::string& name = report.member().name();
  const auto on_loopback = [](const std::string& url) {
    return url.find("://127.0.0.1:") != std::string::npos;
  };
  return name.size() == 5 && name >= "node1" && name <= "node5" &&
         std::ranges::any_of(report.member().peerurls(), on_loopback);
}

}  // namespace

void UseLocalClusterCommands(cairn::v1::DiagnoseResponse& cluster) {
  if (!std::ranges::all_of(cluster.members(), IsLocalNode)) return;
  for (auto& finding : *cluster.mutable_findings()) {
    const std::string node(1, finding.members().empty() ? '1' : finding.members(0).back());
    if (finding.command().starts_with("systemctl ")) {
      finding.set_command(finding.members().empty() ? "cairnctl cluster status"
                                                    : "cairnctl cluster restart " + node);
    } else if (finding.command().starts_with("journalctl -u ")) {
      finding.set_command("cairnctl cluster logs " + node);
    } else {
      continue;
    }
    finding.mutable_advice()->append(" After `./dev up`, use `./dev` in place of `cairnctl cluster`.");
  }
}

}  // namespace cairn::kv::diagnosis
