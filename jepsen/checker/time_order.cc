#include "jepsen/checker/time_order.h"

#include <algorithm>

namespace cairn::jepsen {

std::vector<RealTimeViolation> FindRealTimeViolations(std::vector<OrderedOperation> ordered) {
  std::stable_sort(ordered.begin(), ordered.end(), [](const OrderedOperation& a, const OrderedOperation& b) {
    return a.position < b.position;
  });
  std::vector<RealTimeViolation> found;
  const OrderedOperation* last_begun = nullptr;  // The latest invocation among earlier positions.
  for (auto group = ordered.begin(); group != ordered.end();) {
    const auto end = std::find_if(group, ordered.end(), [&](const OrderedOperation& other) {
      return other.position != group->position;
    });
    if (last_begun != nullptr) {
      for (auto one = group; one != end; ++one) {
        if (one->latest < last_begun->start) found.push_back({last_begun->operation, one->operation});
      }
    }
    const auto latest = std::max_element(
        group, end, [](const OrderedOperation& a, const OrderedOperation& b) { return a.start < b.start; });
    if (last_begun == nullptr || latest->start > last_begun->start) last_begun = &*latest;
    group = end;
  }
  return found;
}

}  // namespace cairn::jepsen
