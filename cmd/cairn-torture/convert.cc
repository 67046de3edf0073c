// cairn-torture convert FILE: writes a history.jsonl to standard output as Jepsen's EDN.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <set>
#include <string>

#include "cmd/cairn-torture/verbs.h"
#include "jepsen/history/foreign/edn_writer.h"
#include "jepsen/history/history_file.h"
#include "jepsen/history/printable.h"
#include "raft/base/status.h"

namespace cairn::torture {
namespace {

// Extracts one workload, since external checkers handle one model at a time.
absl::StatusOr<jepsen::History> ReadWorkload(const std::string& path, const std::string& workload) {
  CAIRN_ASSIGN_OR_RETURN(const std::set<std::string> workloads, jepsen::ListWorkloads(path));
  std::string names;
  for (const std::string& name : workloads) {
    if (name == workload || (workloads.size() == 1 && workload.empty()))
      return jepsen::ReadHistory(path, name);
    names += names.empty() ? name : ", " + name;
  }
  return absl::InvalidArgumentError(fmt::format("name one of its workloads with --workload: {}", names));
}

}  // namespace

int Convert(int argc, char** argv) {
  std::string path;
  std::string workload;
  CLI::App app("Writes a history as Jepsen's EDN to standard output.", "cairn-torture convert");
  app.add_option("file", path, "a history.jsonl")->required();
  app.add_option("--workload", workload, "the workload to extract from a mixed history");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kPassed : kUndecided;
  }
  const absl::StatusOr<jepsen::History> history = ReadWorkload(path, workload);
  if (!history.ok()) {
    fmt::print(stderr, "Error: {}\n", jepsen::Printable(MessageOf(history.status())));
    return kUndecided;
  }
  jepsen::EdnWriter writer(*history);
  for (std::string line; writer.Next(line);) {
    line += '\n';
    std::fwrite(line.data(), 1, line.size(), stdout);
  }
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return kPassed;
  fmt::print(stderr, "Error: cannot write to standard output\n");
  return kUndecided;
}

}  // namespace cairn::torture
