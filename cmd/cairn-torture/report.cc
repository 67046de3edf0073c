// cairn-torture report DIR: writes the summary and the HTML report of a run.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <string>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"
#include "jepsen/report/write_report.h"

namespace cairn::torture {

int Report(int argc, char** argv) {
  std::string folder;
  CLI::App app("Writes summary.txt and report.html into the folder of a run, and prints the summary.",
               "cairn-torture report");
  app.add_option("folder", folder, "the output directory of 'cairn-torture run'")->required();
  if (const std::optional<int> code = ParseFlags(app, argc, argv)) return *code;
  const absl::StatusOr<std::string> summary = jepsen::report::WriteReport(folder);
  if (!summary.ok()) return PrintError(summary.status());
  fmt::print("{}", *summary);
  return kPassed;
}

}  // namespace cairn::torture
