#include "cmd/cairnctl/cli/grpc_log.h"

#include <grpc/support/log.h>

#include <atomic>
#include <cstdio>
#include <functional>
#include <string_view>

namespace cairn::ctl {

void DeduplicateGrpcLog() {
  gpr_set_log_function([](gpr_log_func_args* entry) {
    // A hash needs no destructor, and gRPC's threads may log during exit.
    static std::atomic<std::size_t> last = 0;
    const std::string_view message = entry->message;
    // These two follow every TLS alert, and add nothing to it.
    if (message == "Corruption detected." || message.starts_with("Decryption error")) return;
    const std::size_t hash = std::hash<std::string_view>()(message);
    if (last.exchange(hash) != hash) std::fprintf(stderr, "gRPC: %s\n", entry->message);
  });
}

}  // namespace cairn::ctl
