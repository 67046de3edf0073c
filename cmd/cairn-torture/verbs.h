#pragma once

namespace cairn::torture {

// What the program ends with, whatever the verb.
enum ExitCode : int {
  kPassed = 0,
  kFailed = 1,     // A promise was broken.
  kUndecided = 2,  // It could not be read, run or decided.
};

// One per file. `argv` begins with the verb; each parses the rest and returns an ExitCode.
int Check(int argc, char** argv);
int Convert(int argc, char** argv);
int Failover(int argc, char** argv);
int Kills(int argc, char** argv);
int Proxy(int argc, char** argv);
int Regions(int argc, char** argv);
int Report(int argc, char** argv);
int Run(int argc, char** argv);
int Simulate(int argc, char** argv);

}  // namespace cairn::torture
