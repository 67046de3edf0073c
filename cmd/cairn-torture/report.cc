// cairn-torture report DIR: writes the summary and the HTML report of a run.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <string>

#include "cmd/cairn-torture/verbs.h"
#include "jepsen/history/printable.h"
#include "jepsen/report/write_report.h"
#include "raft/base/status.h"

namespace cairn::torture {

int Report(int argc, char** argv) {
  std::string folder;
  CLI::App app("Writes summary.txt and report.html into the folder of a run, and prints the summary.",
               "cairn-torture report");
  app.add_option("folder", folder, "the output directory of 'cairn-torture run'")->required();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kPassed : kUndecided;
  }
  const absl::StatusOr<std::string> summary = jepsen::report::WriteReport(folder);
  if (!summary.ok()) {
    fmt::print(stderr, "Error: {}\n", jepsen::Printable(MessageOf(summary.status())));
    return kUndecided;
  }
  fmt::print("{}", *summary);
  return kPassed;
}

}  // namespace cairn::torture
