#include "jepsen/run/throughput.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace cairn::jepsen {
namespace {

std::string TooSlow(std::string_view of, double rate, double min_rate) {
  if (rate >= min_rate) return "";
  return fmt::format("{:.1f} operations a second{} succeeded, and {:.1f} are needed for a verdict", rate, of,
                     min_rate);
}

}  // namespace

std::string CheckThroughput(const std::vector<WorkDone>& done, std::chrono::duration<double> time,
                            std::optional<double> wanted) {
  double all = 0;
  double min_rate = 0;
  for (const WorkDone& one : done) {
    all += static_cast<double>(one.ok) / time.count();
    min_rate = std::max(min_rate, one.kind->min_rate);
  }
  if (wanted) return TooSlow("", all, *wanted);
  std::string found = TooSlow("", all, min_rate);
  for (const WorkDone& one : done) {
    if (!found.empty()) break;
    found = TooSlow(fmt::format(" of {}", one.kind->name), static_cast<double>(one.ok) / time.count(),
                    one.kind->min_rate / static_cast<double>(done.size()));
  }
  return found;
}

}  // namespace cairn::jepsen
