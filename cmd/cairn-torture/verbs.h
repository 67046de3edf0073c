#pragma once

namespace cairn::torture {

// Exit codes of all verbs.
enum VerbExitCode : int {
  kPassed = 0,
  kFailed = 1,     // A check failed, or the run was cancelled or had too few successful operations.
  kUndecided = 2,  // An error, or the checker reached a limit.
};

// Dispatches to the verb in the first argument.
int Main(int argc, char** argv);

// The verbs. `argv` starts with the verb. Each returns a VerbExitCode.
int Check(int argc, char** argv);
int Failover(int argc, char** argv);
int Kills(int argc, char** argv);
int Migrate(int argc, char** argv);
int Report(int argc, char** argv);
int Run(int argc, char** argv);

}  // namespace cairn::torture
