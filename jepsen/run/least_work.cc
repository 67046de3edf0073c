#include "jepsen/run/least_work.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace cairn::jepsen {
namespace {

std::string TooSlow(std::string_view of, double rate, double least) {
  if (rate >= least) return "";
  return fmt::format("{:.1f} operations a second{} succeeded, and {:.1f} are needed for a verdict", rate, of,
                     least);
}

}  // namespace

std::string TooLittleWork(const std::vector<WorkDone>& done, std::chrono::duration<double> time,
                          std::optional<double> wanted) {
  double all = 0;
  double least = 0;
  for (const WorkDone& one : done) {
    all += static_cast<double>(one.ok) / time.count();
    least = std::max(least, one.kind->least_rate);
  }
  if (wanted) return TooSlow("", all, *wanted);
  std::string found = TooSlow("", all, least);
  for (const WorkDone& one : done) {
    if (!found.empty()) break;
    found = TooSlow(fmt::format(" of {}", one.kind->name), static_cast<double>(one.ok) / time.count(),
                    one.kind->least_rate / static_cast<double>(done.size()));
  }
  return found;
}

}  // namespace cairn::jepsen
