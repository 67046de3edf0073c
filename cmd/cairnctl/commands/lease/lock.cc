#include "kv/client/lock.h"

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/holder.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLockUsage = {
    .path = "lock",
    .arguments = "<lockname> [exec-command arg1 arg2 ...]",
    .summary = "Acquires a named lock",
    .details =
        "Waits for its turn, prints the key that stands for the lock and holds it until it is interrupted.\n"
        "With a command, it holds the lock while that runs, and ends with its\n"
        "exit code. The command gets standard input, signals, ETCD_LOCK_KEY and ETCD_LOCK_REV.\n"
        "If the lock is lost, all these processes get SIGTERM and later SIGKILL, and the exit code is 9.",
    .examples =
        "cairnctl lock deploy\n"
        "cairnctl lock deploy ./deploy.sh production\n"
        "cairnctl lock nightly --timeout 0 -- ./backup.sh   exits with 8 if another holds the lock\n"
        "cairnctl lock deploy --ttl 30s -- sh -c 'echo $ETCD_LOCK_KEY $ETCD_LOCK_REV'",
};

class LockClaim final : public Claim {
 public:
  LockClaim(kv::client::Session& session, std::string_view name) : lock_(session, name) {}

  absl::Status Acquire(const kv::client::WaitOptions& options) override { return lock_.Acquire(options); }
  absl::Status Release(const kv::client::CallOptions& options) override { return lock_.Release(options); }
  std::stop_token lost() override { return lock_.lost(); }
  const std::string& key() const override { return lock_.key(); }
  std::int64_t token() const override { return lock_.token(); }
  std::int64_t revision() const override { return lock_.acquired_at(); }
  std::string_view expiry_message() const override { return "session expired"; }

 private:
  kv::client::Lock lock_;
};

absl::Status RunLock(CommandContext& context, const Arguments& arguments, const HoldFlags& flags) {
  if (arguments.empty()) {
    return BadArguments("lock takes a lock name argument and an optional command to execute");
  }
  return Hold(context, flags, {arguments.begin() + 1, arguments.end()}, [&](kv::client::Session& session) {
    return std::make_unique<LockClaim>(session, arguments[0]);
  });
}

}  // namespace

constexpr CliCommand kLockCommand = {kLockUsage, WithFlags<HoldFlags, RunLock>};

}  // namespace cairn::ctl
