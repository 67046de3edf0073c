#include "cmd/cairnctl/cli/process_tree.h"

#include <absl/strings/numbers.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <string_view>

namespace cairn::ctl {
namespace {

namespace fs = std::filesystem;

// Returns 0 if the process is gone.
pid_t ParentOf(const fs::path& process) {
  constexpr std::string_view kField = "PPid:";
  std::ifstream status(process / "status");
  pid_t parent = 0;
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with(kField) && absl::SimpleAtoi(line.substr(kField.size()), &parent)) return parent;
  }
  return 0;
}

std::map<pid_t, std::vector<pid_t>> ChildrenByParent() {
  std::map<pid_t, std::vector<pid_t>> children;
  std::error_code error;
  // The numbers of another namespace would name unrelated processes.
  if (fs::read_symlink("/proc/self", error) != std::to_string(getpid())) return children;
  for (fs::directory_iterator entry("/proc", error); entry != fs::directory_iterator();
       entry.increment(error)) {
    pid_t pid = 0;
    if (absl::SimpleAtoi(entry->path().filename().string(), &pid))
      children[ParentOf(entry->path())].push_back(pid);
  }
  return children;
}

}  // namespace

std::vector<pid_t> Descendants() {
  std::map<pid_t, std::vector<pid_t>> children = ChildrenByParent();
  std::vector<pid_t> found = children[getpid()];
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (const auto next = children.extract(found[i])) found.append_range(next.mapped());
  }
  return found;
}

}  // namespace cairn::ctl
