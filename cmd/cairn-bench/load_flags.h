#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/operation/kinds.h"

namespace cairn::bench {

// The parsed command line of a load.
struct LoadCommand {
  LoadOptions options;
  bool json = false;
  std::string html;                                  // Empty: no page.
  std::optional<int> exit_code;                      // Set if help or a usage error was printed.
  std::optional<std::chrono::milliseconds> max_p99;  // Set: search for the highest rate within it.
};

// argv[0] is the operation's name. Only flags that apply to that operation are accepted.
LoadCommand ParseLoad(const OperationKind& kind, int argc, char** argv);

}  // namespace cairn::bench
