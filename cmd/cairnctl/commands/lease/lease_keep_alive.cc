#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/lease/lease_arguments.h"
#include "raft/base/status.h"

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

  absl::Status Run() {
    // The remaining TTL is unknown until the first response, so assume the command timeout.
    const std::unique_ptr<kv::client::KeepAlive> keep_alive = context_.client().KeepLeaseAlive(
        {.lease = lease_, .life = context_.options().command_timeout, .first = {}},
        {.answered =
             [this](const pb::LeaseKeepAliveResponse& response) {
               // Out() reports its own error.
               if (!context_.Out(context_.printer().LeaseKeepAlive(response)).ok()) End(ExitWith(kError));
             },
         .ended = [this](const absl::Status& status) { End(status); }});
    const absl::Status end = WaitForEnd();
    keep_alive->Stop();
    if (absl::IsAborted(end)) return ExitWith(kError);
    if (absl::IsNotFound(end)) return context_.Write(context_.printer().LeaseGone(lease_));
    return BadConnection(end);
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

struct LeaseKeepAliveFlags {
  bool once = false;

  void AddTo(FlagSet& flags) { flags.Add("once", &once, "renew the lease once and exit"); }
};

absl::Status RunLeaseKeepAlive(CommandContext& context, const Arguments& arguments,
                               const LeaseKeepAliveFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease,
                         LeaseArgument(arguments, "lease keep-alive command needs lease ID as argument"));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  if (!flags.once) return KeepAliveRunner(context, lease).Run();
  const absl::StatusOr<pb::LeaseKeepAliveResponse> response =
      context.client().lease().KeepAliveOnce(lease, context.call_options());
  if (!response.ok()) return BadConnection(response.status());
  return context.Write(context.printer().LeaseKeepAlive(*response));
}

}  // namespace

constexpr CliCommand kLeaseKeepAliveCommand = {kLeaseKeepAliveUsage,
                                               WithFlags<LeaseKeepAliveFlags, RunLeaseKeepAlive>};

}  // namespace cairn::ctl
