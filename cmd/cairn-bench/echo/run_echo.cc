// cairn-bench echo: runs the echo server until a signal ends it.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>

#include "cmd/cairn-bench/echo/echo_server.h"
#include "cmd/cairn-bench/subcommands.h"
#include "raft/base/status.h"

namespace cairn::bench {

int RunEcho(int argc, char** argv) {
  EchoOptions options{.port = 2379};
  CLI::App app(
      "The echo baseline responds to puts and gets at once and stores nothing: the cost of a call to a "
      "server of the gRPC library. Measure it with 'cairn-bench put'.",
      "cairn-bench echo");
  app.add_option("--port", options.port, "on loopback; 0: any free port")
      ->check(CLI::Range(0, 65535))
      ->capture_default_str();
  app.add_option("--threads", options.threads, "one for two cores is best")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  app.add_option("--value-size", options.value_size, "bytes of the value that a get returns")
      ->check(CLI::Range(0, 1 << 20))
      ->capture_default_str();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kOk : kUsage;
  }

  // Block the signals before threads start and inherit the mask, so that only sigwait() receives them.
  sigset_t signals{};
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  const auto server = EchoServer::Start(options);
  if (!server.ok()) {
    fmt::print(stderr, "Error: {}\n", MessageOf(server.status()));
    return kFailed;
  }
  fmt::print(stderr, "listening at 127.0.0.1:{}\n", (*server)->port());
  int signal = 0;
  sigwait(&signals, &signal);
  return kOk;
}

}  // namespace cairn::bench
