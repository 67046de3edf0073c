#include "cmd/cairnctl/commands/lease/lease.h"

#include <absl/base/thread_annotations.h>
#include <absl/strings/cord.h>
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/exit_code.h"
#include "cmd/cairnctl/cli/reader_monitor.h"
#include "cmd/cairnctl/cli/stray_arguments.h"
#include "cmd/cairnctl/cli/ttl.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kLeaseGrantUsage = {
    .path = "lease grant",
    .arguments = "<ttl>",
    .summary = "Creates leases",
    .details =
        "The TTL is a number of seconds, or a time such as 30s or 2h. The cluster raises one that is "
        "shorter\n"
        "than its elections may take. Keys that are put with the lease are deleted when it expires.",
    .examples =
        "cairnctl lease grant 60\n"
        "cairnctl lease grant 10m -w jsonl | jq -r .lease       only its id\n"
        "cairnctl put greeting hello --lease 32695410dcc0ca06   the id that was printed\n"
        "cairnctl lease grant 60 --id 1f                        an id of your own, in hexadecimal",
};

struct LeaseGrantFlags {
  std::string id = "0";

  void AddTo(FlagSet& flags) {
    flags.Add("id", &id, "the lease's id (in hexadecimal); 0: the cluster chooses");
  }
};

// The error has etcdctl's words, which mention no units.
absl::Status RejectTtl(CommandContext& context, const std::string& text) {
  absl::Status reported =
      context.Report(BadArguments(fmt::format("bad TTL ({})", MessageOf(ParseInt(text, 10).status()))));
  context.Err(fmt::format("  try: {}\n", kTtlForms));
  return reported;
}

absl::Status RunLeaseGrant(CommandContext& context, const Arguments& arguments,
                           const LeaseGrantFlags& flags) {
  if (arguments.size() != 1) return BadArguments("lease grant command needs TTL argument");
  const std::optional<std::chrono::seconds> ttl = ParseTtl(arguments[0]);
  if (!ttl) return RejectTtl(context, arguments[0]);
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t id, LeaseArgument({flags.id}, ""));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const absl::StatusOr<pb::LeaseGrantResponse> response =
      context.client().lease().Grant(*ttl, id, context.call_options());
  if (!response.ok()) return FailedTo("grant lease", response.status());
  return context.Write(context.printer().LeaseGrant(*response));
}

constexpr Usage kLeaseRevokeUsage = {
    .path = "lease revoke",
    .arguments = "<leaseID>",
    .summary = "Revokes leases",
    .details = "All its keys are deleted.",
    .examples =
        "cairnctl lease list                     shows the ids\n"
        "cairnctl lease revoke 32695410dcc0ca06",
};

absl::Status RunLeaseRevoke(CommandContext& context, const Arguments& arguments) {
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease,
                         LeaseArgument(arguments, "lease revoke command needs 1 argument"));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const absl::StatusOr<pb::LeaseRevokeResponse> response =
      context.client().lease().Revoke(lease, context.call_options());
  if (!response.ok()) return FailedTo("revoke lease", response.status());
  return context.Write(context.printer().LeaseRevoke(lease, *response));
}

constexpr Usage kLeaseTimetoliveUsage = {
    .path = "lease timetolive",
    .arguments = "<leaseID>",
    .summary = "Gets lease information",
    .details =
        "Prints the TTL it was granted, and how many whole seconds are left. Asking does not renew it.",
    .examples =
        "cairnctl lease timetolive 32695410dcc0ca06\n"
        "cairnctl lease timetolive 32695410dcc0ca06 --keys   and the keys that go away with it",
};

struct LeaseTimeToLiveFlags {
  bool keys = false;

  void AddTo(FlagSet& flags) { flags.Add("keys", &keys, "get keys attached to this lease"); }
};

absl::Status RunLeaseTimeToLive(CommandContext& context, const Arguments& arguments,
                                const LeaseTimeToLiveFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease,
                         LeaseArgument(arguments, "lease timetolive command needs lease ID as argument"));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const auto keys = flags.keys ? kv::client::AttachedKeys::kInclude : kv::client::AttachedKeys::kLeaveOut;
  absl::StatusOr<pb::LeaseTimeToLiveResponse> response =
      context.client().lease().TimeToLive(lease, keys, context.call_options());
  if (!response.ok()) return BadConnection(response.status());
  return context.Write(
      context.printer().LeaseTimeToLive({.left = *std::move(response), .keys_requested = flags.keys}));
}

constexpr Usage kLeaseListUsage = {
    .path = "lease list",
    .arguments = "",
    .summary = "Lists all active leases",
    .details = "Lists the leases known to the member that responds.",
    .examples = "cairnctl lease list",
};

absl::Status RunLeaseList(CommandContext& context, const Arguments& arguments) {
  CAIRN_RETURN_IF_ERROR(RejectStrayArguments(context, arguments));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const absl::StatusOr<pb::LeaseLeasesResponse> response =
      context.client().lease().List(context.call_options());
  if (!response.ok()) return BadConnection(response.status());
  return context.Write(context.printer().LeaseList(*response));
}

constexpr Usage kLeaseKeepAliveUsage = {
    .path = "lease keep-alive",
    .arguments = "<leaseID>",
    .summary = "Keeps leases alive (renew)",
    .details =
        "Renews the lease every third of its TTL until it is interrupted. When its member dies, it fails "
        "over\n"
        "to another endpoint, if more than one was given. It exits with 2 when the lease is gone, or when "
        "no\n"
        "member responds for a TTL.",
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
    if (!absl::IsNotFound(end)) return BadConnection(end);
    CAIRN_RETURN_IF_ERROR(context_.Write(context_.printer().LeaseGone(lease_)));
    if (context_.options().has_etcd_name()) return absl::OkStatus();
    return BadConnection(
        absl::NotFoundError(fmt::format("lease {:016x} is gone, and so are its keys", lease_)));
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
  if (!flags.once) {
    const ReaderMonitor reader;
    return KeepAliveRunner(context, lease).Run();
  }
  const absl::StatusOr<pb::LeaseKeepAliveResponse> response =
      context.client().lease().KeepAliveOnce(lease, context.call_options());
  if (!response.ok()) return BadConnection(response.status());
  return context.Write(context.printer().LeaseKeepAlive(*response));
}

}  // namespace

absl::StatusOr<pb::RangeResponse> ReadKey(CommandContext& context, const std::string& key) {
  pb::RangeRequest request;
  request.set_key(key);
  return context.client().kv().Get(request, context.call_options());
}

absl::Status WithMessage(const absl::Status& status, std::string_view message) {
  absl::Status reworded(status.code(), {message.data(), message.size()});
  status.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& payload) { reworded.SetPayload(url, payload); });
  return reworded;
}

absl::Status WithEtcdctlMessage(const absl::Status& status) {
  return absl::IsCancelled(status) ? WithMessage(status, "context canceled") : status;
}

absl::StatusOr<std::int64_t> LeaseArgument(const std::vector<std::string>& arguments,
                                           const std::string& missing) {
  if (arguments.size() != 1) return BadArguments(missing);
  absl::StatusOr<std::int64_t> id = ParseInt(arguments[0], 16);
  if (id.ok()) return id;
  return BadArguments(fmt::format("bad lease ID arg ({}), expecting ID in Hex", MessageOf(id.status())));
}

absl::Status FailedTo(std::string_view what, const absl::Status& why) {
  return WithMessage(why, fmt::format("failed to {} ({})", what, MessageOf(why)));
}

constexpr CliCommand kLeaseGrantCommand = {kLeaseGrantUsage, WithFlags<LeaseGrantFlags, RunLeaseGrant>};
constexpr CliCommand kLeaseRevokeCommand = {kLeaseRevokeUsage, WithoutFlags<RunLeaseRevoke>};
constexpr CliCommand kLeaseTimeToLiveCommand = {kLeaseTimetoliveUsage,
                                                WithFlags<LeaseTimeToLiveFlags, RunLeaseTimeToLive>};
constexpr CliCommand kLeaseListCommand = {kLeaseListUsage, WithoutFlags<RunLeaseList>};
constexpr CliCommand kLeaseKeepAliveCommand = {kLeaseKeepAliveUsage,
                                               WithFlags<LeaseKeepAliveFlags, RunLeaseKeepAlive>};

}  // namespace cairn::ctl
