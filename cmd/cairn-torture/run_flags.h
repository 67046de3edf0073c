#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <CLI/CLI.hpp>
#include <optional>

#include "jepsen/run/options.h"

namespace cairn::torture {

// Returns the exit code if the verb must not run: after --help, or an invalid flag.
std::optional<int> ParseFlags(CLI::App& app, int argc, char** argv);

// Prints the error, and returns kUndecided.
int PrintError(const absl::Status& status);

// Flags and entry point shared by the verbs that start a cluster.

// Adds --target, --server, --nodes, --seed, --out and related flags. The default seed is random. `options`
// must outlive `app`.
void AddServerFlags(CLI::App& app, jepsen::RunOptions& options);

// Defaults for a verb that injects its own fault: one register and one watch client per member.
jepsen::RunOptions OptionsWithoutNemesis();

// Parses the flags, calls `after_parse` to complete `options`, performs the run and prints its verdict.
// Returns the exit code.
int ParseAndRun(
    CLI::App& app, int argc, char** argv, jepsen::RunOptions& options,
    absl::FunctionRef<void()> after_parse = [] {});

}  // namespace cairn::torture
