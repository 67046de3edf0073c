#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace cairn::raft::testing {

// Runs a program from the test's directory with piped stdin and stdout. The destructor kills and reaps it. If
// the test dies first, the program reads EOF.
class ChildProcess {
 public:
  explicit ChildProcess(const std::string& program, const std::vector<std::string>& arguments);
  ~ChildProcess() { Kill(); }
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;

  // Returns the next output line. At EOF it is empty and more() is false.
  std::string ReadLine();
  [[nodiscard]] bool more() const { return !ended_; }

  // Waits for it to end by itself. Its exit code, or -1 if it was killed.
  int Wait();

  // Sends SIGKILL without waiting.
  void SendKill() const;
  // SIGKILL, and waits.
  void Kill();

 private:
  pid_t pid_ = 0;  // 0: not running.
  bool ended_ = false;
  int in_ = -1;
  int out_ = -1;
};

}  // namespace cairn::raft::testing
