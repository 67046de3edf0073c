// cairn-torture simulate: generates histories of a correct store, to benchmark the checker.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>

#include "cmd/cairn-torture/verbs.h"
#include "jepsen/model/simulated_store.h"

namespace cairn::torture {
namespace {

void AddOptions(CLI::App& app, jepsen::SimulatedClients& clients) {
  app.add_option("--operations", clients.operations, "how many")->capture_default_str();
  app.add_option("--clients", clients.clients, "concurrent clients")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app.add_option("--keys", clients.keys, "how many")->check(CLI::PositiveNumber)->capture_default_str();
  app.add_option("--values", clients.values, "distinct values; 0: each is written once")
      ->capture_default_str();
  app.add_option("--deletes", clients.deletes, "percentage of deletes")->capture_default_str();
  app.add_option("--unknown", clients.unknown, "one write in so many has an unknown outcome; 0: none")
      ->capture_default_str();
  app.add_flag("!--no-revisions", clients.revisions, "leave revisions and versions out of the responses");
  app.add_flag("--stale-read", clients.stale_read, "one late get sees an old value");
  app.add_option("--seed", clients.seed, "random seed")->capture_default_str();
}

}  // namespace

int Simulate(int argc, char** argv) {
  jepsen::SimulatedClients clients;
  CLI::App app("Writes the history of a simulated store to standard output.", "cairn-torture simulate");
  AddOptions(app, clients);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kPassed : kUndecided;
  }
  const jepsen::KeyHistory history = jepsen::Simulate(clients);
  fmt::print("{}\n",
             jepsen::ToJson(jepsen::Header{.workload = "register", .nodes = 1, .seed = clients.seed}));
  for (const jepsen::KeyOperation& operation : history.operations) {
    fmt::print("{}\n", jepsen::ToJson(jepsen::ToOperation(operation, history.texts)));
  }
  return std::fflush(stdout) == 0 ? kPassed : kUndecided;
}

}  // namespace cairn::torture
