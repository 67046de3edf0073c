#include "jepsen/checker/known_mistakes.h"

#include <algorithm>

namespace cairn::jepsen {

std::vector<std::string> KnownMistakesOf(std::string_view target) {
  std::vector<std::string> names;
  for (const KnownMistake& mistake : {kCompactionHidesDeletions, kProgressAheadOfEvents, kStaleMemberLists,
                                      kFaultsLoseRenewals, kWatchOutlivesPermission}) {
    if (mistake.target == target) names.emplace_back(mistake.name);
  }
  return names;
}

bool IsKnown(const KnownMistake& mistake, const Header& header) {
  return std::ranges::find(header.known_mistakes, mistake.name) != header.known_mistakes.end();
}

}  // namespace cairn::jepsen
