// cairn-torture kills: kills members repeatedly and checks that no acknowledged write is lost.

#include <CLI/CLI.hpp>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"

namespace cairn::torture {

int Kills(int argc, char** argv) {
  jepsen::RunOptions options = OptionsWithoutNemesis();
  jepsen::KillOptions& kills = options.kills.emplace();

  CLI::App app(
      "Kills the nodes of a cluster in turn, under load, as fast as they come back, so many times.\n"
      "Everything is checked as in a run.",
      "cairn-torture kills");
  AddServerFlags(app, options);
  app.add_option("--kills", kills.times, "how many times")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  app.add_flag("--all-at-once", kills.all_at_once, "all nodes each time");
  return ParseAndRun(app, argc, argv, options);
}

}  // namespace cairn::torture
