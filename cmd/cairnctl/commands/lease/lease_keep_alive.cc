#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseKeepAliveUsage = {
    .path = "lease keep-alive",
    .arguments = "<leaseID>",
    .summary = "Keeps leases alive (renew)",
    .details =
        "Renews the lease every third of its TTL until it is interrupted or the lease is gone. When its "
        "member dies,\n"
        "it fails over to another endpoint, if more than one was given; when no member responds for a "
        "TTL, "
        "it "
        "fails.",
    .examples =
        "cairnctl lease keep-alive 32695410dcc0ca06\n"
        "cairnctl lease keep-alive 32695410dcc0ca06 --once   renews it once",
};

// Keeps a lease alive and prints each renewal.
class KeepAliveRunner {
 public:
  KeepAliveRunner(CommandContext& context, std::int64_t lease) : context_(context), lease_(lease) {}

  int Run() {
    // The remaining TTL is unknown until the first response, so assume the command timeout.
    const std::unique_ptr<kv::client::KeepAlive> keep_alive = context_.client().KeepLeaseAlive(
        {.lease = lease_, .life = context_.options().command_timeout, .first = {}},
        {.answered =
             [this](const pb::LeaseKeepAliveResponse& response) {
               // Out() reports its own error.
               if (context_.Out(context_.printer().LeaseKeepAlive(response)) != kSuccess) {
                 End(absl::AbortedError(""));
               }
             },
         .ended = [this](const absl::Status& status) { End(status); }});
    const absl::Status end = WaitForEnd();
    keep_alive->Stop();
    if (absl::IsAborted(end)) return kError;
    if (absl::IsNotFound(end)) return context_.Out(context_.printer().LeaseGone(lease_));
    return context_.Fail(BadConnection(end));
  }

 private:
  // Only the first call has an effect.
  void End(absl::Status status) ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(ended_, true)) return;
    end_ = std::move(status);
  }

  absl::Status WaitForEnd() ABSL_LOCKS_EXCLUDED(mu_) {
    const absl::MutexLock lock(&mu_);
    mu_.Await(absl::Condition(&ended_));
    return end_;
  }

  CommandContext& context_;
  const std::int64_t lease_;
  absl::Mutex mu_;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status end_ ABSL_GUARDED_BY(mu_);  // Only meaningful if ended_.
};

class LeaseKeepAliveCommand final : public Command {
 public:
  const Usage& usage() const override { return kLeaseKeepAliveUsage; }
  void AddFlags(FlagSet& flags) override { flags.Add("once", &once_, "renew the lease once and exit"); }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::int64_t> lease =
        LeaseArgument(parsed.arguments, "lease keep-alive command needs lease ID as argument");
    if (!lease.ok()) return context.Fail(lease.status());
    if (absl::Status status = context.Prepare(); !status.ok()) return context.Fail(status);
    if (!once_) return KeepAliveRunner(context, *lease).Run();
    const absl::StatusOr<pb::LeaseKeepAliveResponse> response =
        context.client().lease().KeepAliveOnce(*lease, context.call_options());
    if (!response.ok()) return context.Fail(BadConnection(response.status()));
    return context.Out(context.printer().LeaseKeepAlive(*response));
  }

 private:
  bool once_ = false;
};

}  // namespace

std::unique_ptr<Command> NewLeaseKeepAliveCommand() { return std::make_unique<LeaseKeepAliveCommand>(); }

}  // namespace cairn::ctl
