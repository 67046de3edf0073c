#include "kv/client/lock.h"

#include <fmt/format.h>

#include "cmd/cairnctl/cli/child_process.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/interrupt_handler.h"
#include "cmd/cairnctl/commands/lease/held_key.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLockUsage = {
    .path = "lock",
    .arguments = "<lockname> [exec-command arg1 arg2 ...]",
    .summary = "Acquires a named lock",
    .details =
        "Waits for its turn, prints the key that stands for the lock and holds it until it is interrupted. "
        "With a\n"
        "command it holds it while that runs, and ends with its exit code; the command sees ETCD_LOCK_KEY "
        "and\n"
        "ETCD_LOCK_REV. If the lock is lost, a warning is printed and the command keeps running.",
    .examples =
        "cairnctl lock deploy\n"
        "cairnctl lock deploy ./deploy.sh production\n"
        "cairnctl lock deploy --ttl 30 -- sh -c 'echo $ETCD_LOCK_KEY $ETCD_LOCK_REV'",
};

class LockCommand final : public Command {
 public:
  const Usage& usage() const override { return kLockUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("ttl", &ttl_, "seconds without a keepalive after which the lock is released");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.empty()) {
      return context.Fail(BadArguments("lock takes a lock name argument and an optional command to execute"));
    }
    const std::vector<std::string> command(parsed.arguments.begin() + 1, parsed.arguments.end());
    const InterruptHandler interrupt;
    // With a command, only the child prints.
    const absl::Status ready = command.empty() ? context.Prepare() : context.PrepareClient();
    if (!ready.ok()) return context.Fail(ready);
    const auto lease = OpenSession(context, ttl_);
    if (!lease.ok()) return context.Fail(lease.status());
    kv::client::Lock lock(**lease, parsed.arguments[0]);
    int code = kSuccess;
    const absl::Status acquired =
        lock.Acquire({.cancel = interrupt.token(), .timeout = {}, .call = context.call_options()});
    if (!acquired.ok()) {
      code = context.Fail(WithEtcdctlMessage(acquired));
    } else if (command.empty()) {
      code = Hold(context, interrupt, lock, **lease);
    } else {
      code = RunWhileLocked(context, lock, **lease, command);
    }
    // Best effort: the lock is released, and the lease expires anyway.
    (*lease)->Close(context.call_options()).IgnoreError();
    return code;
  }

 private:
  static int Hold(CommandContext& context, const InterruptHandler& interrupt, kv::client::Lock& lock,
                  const kv::client::Session& lease) {
    const absl::StatusOr<pb::RangeResponse> key = ReadKey(context, lock.key());
    if (!key.ok()) return context.Fail(key.status());
    if (key->kvs().empty()) return context.Fail(absl::UnknownError("lock lost on init"));
    if (context.Out(context.printer().Get(*key)) != kSuccess) {
      lock.Release(context.call_options()).IgnoreError();
      return kError;
    }
    interrupt.WaitOr(lease.lost());
    if (!interrupt.token().stop_requested()) {
      return context.Fail(WithMessage(lease.status(), "session expired"));
    }
    const absl::Status released = lock.Release(context.call_options());
    return released.ok() ? static_cast<int>(kSuccess) : context.Fail(released);
  }

  static int RunWhileLocked(CommandContext& context, kv::client::Lock& lock, const kv::client::Session& lease,
                            const std::vector<std::string>& command) {
    absl::StatusOr<ChildExit> end;
    {
      // Only warns, because killing the command may be unsafe.
      const std::stop_callback warn(lease.lost(), [&] {
        context.Err(fmt::format("warning: {} is not held any more: {}\n", Printable(lock.key()),
                                MessageOf(lease.status())));
      });
      end = RunChild(command,
                     {"ETCD_LOCK_KEY=" + lock.key(), fmt::format("ETCD_LOCK_REV={}", lock.acquired_at())});
    }
    const absl::Status released = lock.Release(context.call_options());
    if (!end.ok()) return context.Fail(end.status());
    if (end->code != 0) {
      context.Fail(absl::UnknownError(end->text));
      return end->code;
    }
    return released.ok() ? static_cast<int>(kSuccess) : context.Fail(released);
  }

  std::int64_t ttl_ = 10;
};

}  // namespace

std::unique_ptr<Command> NewLockCommand() { return std::make_unique<LockCommand>(); }

}  // namespace cairn::ctl
