#pragma once

#include <string>
#include <vector>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Runs cairnctl for a local cluster, and appends its output to cairnctl.log. Main thread only.
class Cairnctl {
 public:
  // For commands that need no server.
  explicit Cairnctl(const TortureCluster& cluster);
  // With `node` as the only endpoint.
  Cairnctl(TortureCluster& cluster, std::size_t node);

  // Returns the output. Any exit code but 0 is an error. REQUIRES: at least two arguments.
  absl::StatusOr<std::string> Run(const std::vector<std::string>& arguments) const;
  // Returns the output, whatever the exit code.
  absl::StatusOr<std::string> Output(const std::vector<std::string>& arguments) const;

 private:
  ProcessOptions With(const std::vector<std::string>& arguments) const;

  ProcessOptions process_;
};

}  // namespace cairn::jepsen
