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
        "Renews the lease every third of its TTL until it is interrupted or the lease is gone. When its node "
        "dies, it\n"
        "fails over to another endpoint, if more than one was given; when no node responds for the whole "
        "TTL, "
        "it "
        "fails.",
    .examples =
        "cairnctl lease keep-alive 32695410dcc0ca06\n"
        "cairnctl lease keep-alive 32695410dcc0ca06 --once   renews it once",
};

// Keeps a lease alive and prints each renewal.
class LeaseFollower {
 public:
  LeaseFollower(Session& session, std::int64_t lease) : session_(session), lease_(lease) {}

  int Follow() {
    // The remaining TTL is unknown until the first response, so assume the command timeout.
    const std::unique_ptr<kv::client::KeepAlive> keep_alive = session_.client().KeepLeaseAlive(
        {.lease = lease_, .life = session_.options().command_timeout, .first = {}},
        {.answered =
             [this](const pb::LeaseKeepAliveResponse& response) {
               // Out() reports its own error.
               if (session_.Out(session_.printer().LeaseKeepAlive(response)) != kSuccess) {
                 End(absl::AbortedError(""));
               }
             },
         .ended = [this](const absl::Status& status) { End(status); }});
    const absl::Status end = WaitForEnd();
    keep_alive->Stop();
    if (absl::IsAborted(end)) return kError;
    if (absl::IsNotFound(end)) return session_.Out(session_.printer().LeaseGone(lease_));
    return session_.Fail(BadConnection(end));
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

  Session& session_;
  const std::int64_t lease_;
  absl::Mutex mu_;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status end_ ABSL_GUARDED_BY(mu_);  // Only meaningful if ended_.
};

class LeaseKeepAliveCommand final : public Command {
 public:
  const Usage& usage() const override { return kLeaseKeepAliveUsage; }
  void AddFlags(FlagSet& flags) override { flags.Add("once", &once_, "renew the lease once and exit"); }

  int Run(Session& session, const FlagSet::Parsed& parsed) override {
    const absl::StatusOr<std::int64_t> lease =
        LeaseArgument(parsed.arguments, "lease keep-alive command needs lease ID as argument");
    if (!lease.ok()) return session.Fail(lease.status());
    if (absl::Status status = session.Prepare(); !status.ok()) return session.Fail(status);
    if (!once_) return LeaseFollower(session, *lease).Follow();
    const absl::StatusOr<pb::LeaseKeepAliveResponse> response =
        session.client().lease().KeepAliveOnce(*lease, session.call_options());
    if (!response.ok()) return session.Fail(BadConnection(response.status()));
    return session.Out(session.printer().LeaseKeepAlive(*response));
  }

 private:
  bool once_ = false;
};

}  // namespace

std::unique_ptr<Command> NewLeaseKeepAliveCommand() { return std::make_unique<LeaseKeepAliveCommand>(); }

}  // namespace cairn::ctl
