#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "kv/telemetry/diagnosis/checks.h"

namespace cairn::kv::diagnosis {

void CheckPlacement(const Reports& all, const Commands& commands, Findings& out) {
  const auto voters = std::ranges::count_if(all, &MemberReport::voter);
  if (voters < 3) return;  // Fewer voters survive no failure, wherever they run.
  for (const std::string_view kind : {"node", "zone"}) {
    std::map<std::string, std::vector<std::string>> places;
    for (const MemberReport& member : all) {
      const std::string& place = kind == "node" ? member.details().node() : member.details().zone();
      if (member.voter() && !place.empty()) places[place].push_back(DisplayName(member));
    }
    for (const auto& [place, names] : places) {
      if (2 * std::ssize(names) < voters) continue;
      out.push_back(
          {.check = "shared-failure-domain",
           .members = names,
           .cause = fmt::format("The loss of one {} would take the quorum with it", kind),
           .evidence = fmt::format("{} of {} voters share the {} {}: {}.", names.size(), voters, kind, place,
                                   fmt::join(names, ", ")),
           .advice = fmt::format("Move one member at a time to a {} of its own.", kind),
           .command = commands.in_kubernetes() ? commands.ListProcesses() : commands.EndpointStatus()});
      return;  // Members that share a node also share its zone.
    }
  }
}

}  // namespace cairn::kv::diagnosis
