// cairn-bench: dispatches to a subcommand. See docs/reference/benchmarking.md.

#include <absl/synchronization/mutex.h>
#include <cairn_version.h>
#include <fmt/format.h>
#include <openssl/crypto.h>

#include <cstdio>
#include <string_view>

#include "cmd/cairn-bench/subcommands.h"
#include "kv/config/hide_passwords.h"
#include "raft/transport/grpc/grpc_log.h"

namespace cairn::bench {
namespace {

void PrintHelp(std::FILE* out) {
  fmt::print(out, "cairn-bench VERB [OPTIONS]; 'cairn-bench VERB --help' says more.\n\n");
  for (const OperationKind& kind : OperationKinds())
    fmt::print(out, "  {:<10} {}\n", kind.name, kind.summary);
}

int Main(int argc, char** argv) {
  // Abseil's deadlock detection on gRPC's locks costs 2 of a call's 12 microseconds.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  raft::RedirectGrpcLog([](std::string_view message) {
    std::fprintf(stderr, "gRPC: %.*s\n", static_cast<int>(message.size()), message.data());
  });
  const std::string_view name = argc > 1 ? argv[1] : "";
  for (const OperationKind& kind : OperationKinds()) {
    if (kind.name == name) return RunLoad(kind, argc - 1, argv + 1);
  }
  if (name == "--version") {
    fmt::print("cairn-bench {} ({})\n", CAIRN_VERSION, cairn::BuildCommit());
    return kOk;
  }
  const bool help_requested = name == "--help" || name == "-h" || name == "help";
  if (!help_requested && !name.empty()) fmt::print(stderr, "Error: there is no verb '{}'\n", name);
  PrintHelp(help_requested ? stdout : stderr);
  return help_requested ? kOk : kUsage;
}

}  // namespace
}  // namespace cairn::bench

int main(int argc, char** argv) {
  cairn::kv::HidePasswords(argc, argv);
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // gRPC's threads may still use OpenSSL during exit.
  return cairn::bench::Main(argc, argv);
}
