#pragma once

#include <ios>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::jepsen {

// Follows a server's log file while it grows.
class ServerLog {
 public:
  explicit ServerLog(std::string path) : path_(std::move(path)) {}

  // The complete lines that no earlier call returned.
  std::vector<std::string> NewLines();

 private:
  std::string path_;
  std::streamoff offset_ = 0;
};

// Classifiers for a line of cairnd's log.
bool ReportsDamage(std::string_view line);
bool AsksForReplacement(std::string_view line);

}  // namespace cairn::jepsen
