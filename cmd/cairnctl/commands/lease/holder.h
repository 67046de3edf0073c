// What `lock` and `elect` share: waiting for a key's turn, holding it, and running a command meanwhile.

#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/command_context.h"
#include "kv/client/wait.h"

namespace cairn::ctl {

struct HoldFlags {
  std::chrono::seconds ttl{10};
  std::chrono::milliseconds timeout{0};  // Only meaningful if the flag is set.
  std::chrono::milliseconds kill_after{5000};

  void AddTo(FlagSet& flags);
};

// A lock, or the leadership of an election. The functions are those of kv::client::Lock.
class Claim {
 public:
  virtual ~Claim() = default;

  virtual absl::Status Acquire(const kv::client::WaitOptions& options) = 0;
  virtual absl::Status Release(const kv::client::CallOptions& options) = 0;
  virtual std::stop_token lost() = 0;
  [[nodiscard]] virtual const std::string& key() const = 0;
  [[nodiscard]] virtual std::int64_t token() const = 0;
  // The command's ETCD_LOCK_REV.
  [[nodiscard]] virtual std::int64_t revision() const = 0;
  // etcdctl's words for the end of the lease.
  [[nodiscard]] virtual std::string_view expiry_message() const = 0;
};

// Acquires the claim that `make` returns, holds it while `command` runs, and releases it. Without a command,
// prints its key and holds it until a signal arrives. Calls context.Prepare().
// REQUIRES: the process has no other thread yet.
absl::Status Hold(CommandContext& context, const HoldFlags& flags, const std::vector<std::string>& command,
                  absl::FunctionRef<std::unique_ptr<Claim>(kv::client::Session&)> make);

}  // namespace cairn::ctl
