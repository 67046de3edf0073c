#pragma once

namespace cairn::torture {

// Exit codes of all verbs.
enum VerbExitCode : int {
  kPassed = 0,
  kFailed = 1,     // A check failed, or the run was cancelled or had too few successful operations.
  kUndecided = 2,  // An error, or the checker reached a limit.
};

// The verbs. `argv` starts with the verb. Each returns a VerbExitCode.
int Check(int argc, char** argv);
int Failover(int argc, char** argv);
int Kills(int argc, char** argv);
int Migrate(int argc, char** argv);
int Proxy(int argc, char** argv);
int Regions(int argc, char** argv);
int Report(int argc, char** argv);
int Run(int argc, char** argv);

}  // namespace cairn::torture
