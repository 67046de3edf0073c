#include "jepsen/checker/time_order.h"

#include <algorithm>

namespace cairn::jepsen {

std::vector<AgainstTime> FindAgainstTime(std::vector<Placed> placed) {
  std::stable_sort(placed.begin(), placed.end(),
                   [](const Placed& a, const Placed& b) { return a.place < b.place; });
  std::vector<AgainstTime> found;
  const Placed* last_begun = nullptr;  // The latest invocation among earlier positions.
  for (auto group = placed.begin(); group != placed.end();) {
    const auto end =
        std::find_if(group, placed.end(), [&](const Placed& other) { return other.place != group->place; });
    if (last_begun != nullptr) {
      for (auto one = group; one != end; ++one) {
        if (one->latest < last_begun->start) found.push_back({last_begun->operation, one->operation});
      }
    }
    const auto latest =
        std::max_element(group, end, [](const Placed& a, const Placed& b) { return a.start < b.start; });
    if (last_begun == nullptr || latest->start > last_begun->start) last_begun = &*latest;
    group = end;
  }
  return found;
}

}  // namespace cairn::jepsen
