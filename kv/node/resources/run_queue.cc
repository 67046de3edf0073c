#include "kv/node/resources/run_queue.h"

#include <filesystem>
#include <fstream>

namespace cairn::kv::node {

RunQueueMeter::RunQueueMeter(const std::set<std::string>& thread_names) {
  std::error_code error;
  for (std::filesystem::directory_iterator each("/proc/self/task", error), end; !error && each != end;
       each.increment(error)) {
    std::string name;
    std::ifstream(each->path() / "comm") >> name;
    if (thread_names.contains(name)) files_.push_back(each->path() / "schedstat");
  }
}

RunQueueMeter::Totals RunQueueMeter::Read() const {
  Totals totals;
  for (const std::string& file : files_) {
    std::int64_t ran = 0;
    std::int64_t waited = 0;
    std::int64_t slices = 0;
    std::ifstream(file) >> ran >> waited >> slices;
    totals.time_slices += slices;
    totals.wait += std::chrono::nanoseconds(waited);
  }
  return totals;
}

}  // namespace cairn::kv::node
