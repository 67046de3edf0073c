#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/key_levels.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/commands/lease/lease.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/server_error.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDelUsage = {
    .path = "del",
    .arguments = "<key> [range_end]",
    .summary = "Removes the specified key or range of keys [key, range_end)",
    .details = "Prints the number of deleted keys.",
    .examples =
        "cairnctl del greeting\n"
        "cairnctl del --prefix app/            all keys that begin with app/\n"
        "cairnctl del a m                      keys from a up to, and not including, m\n"
        "cairnctl del greeting --prev-kv       prints the previous value\n"
        "cairnctl del --lease 1f --limit 500   the first 500 keys of a lease, which stays",
};

struct DelCommandFlags {
  DelFlags request;
  std::string lease;
  std::int64_t limit = 0;

  void AddTo(FlagSet& flags) {
    request.AddTo(flags);
    flags.Add("lease", &lease, "instead of a key: delete the keys of this lease (in hexadecimal)")
        .Add("limit", &limit, "with --lease: delete at most so many keys");
  }
};

// Deletes `key` only while it has `lease`.
pb::TxnRequest DeletionOfLeasedKey(const std::string& key, std::int64_t lease) {
  pb::TxnRequest txn;
  pb::Compare& unchanged = *txn.add_compare();
  unchanged.set_key(key);
  unchanged.set_target(pb::Compare::LEASE);
  unchanged.set_lease(lease);
  txn.add_success()->mutable_request_delete_range()->set_key(key);
  return txn;
}

// Takes a lease apart that is too large to revoke on a full disk. With a limit, it succeeds if only some of
// the transactions fit, so that the compaction which follows makes space for the rest.
absl::StatusOr<pb::DeleteRangeResponse> DeleteLeasedKeys(CommandContext& context, std::int64_t lease,
                                                         std::int64_t limit) {
  CAIRN_ASSIGN_OR_RETURN(
      const pb::LeaseTimeToLiveResponse found,
      context.client().lease().TimeToLive(lease, kv::client::AttachedKeys::kInclude, context.call_options()));
  if (found.ttl() < 0) return kv::errors::LeaseNotFound();
  std::vector<std::string> keys(found.keys().begin(), found.keys().end());
  std::ranges::sort(keys);
  if (limit > 0 && limit < std::ssize(keys)) keys.resize(static_cast<std::size_t>(limit));
  pb::DeleteRangeResponse total;
  *total.mutable_header() = found.header();
  std::size_t batch = 100;  // Nested operations count for a server's limit too.
  for (std::span<const std::string> rest = keys; !rest.empty();) {
    batch = std::min(batch, rest.size());
    pb::TxnRequest request;
    for (const std::string& key : rest.first(batch))
      *request.add_success()->mutable_request_txn() = DeletionOfLeasedKey(key, lease);
    const absl::StatusOr<pb::TxnResponse> response =
        context.client().kv().Txn(request, context.call_options());
    const bool lacks_space = IsError(response.status(), kv::client::ServerError::kNoSpace);
    if (lacks_space && total.deleted() > 0) {
      if (limit > 0) break;
      return Annotate(response.status(), fmt::format("deleted {}, but not the other {}",
                                                     KeyCount(total.deleted()), rest.size()));
    }
    if (batch > 1 && (lacks_space || ExceedsMemberLimits(response.status()))) {
      batch /= 2;
      continue;
    }
    CAIRN_RETURN_IF_ERROR(response.status());
    *total.mutable_header() = response->header();
    total.set_deleted(total.deleted() +
                      std::ranges::count_if(response->responses(), [](const pb::ResponseOp& op) {
                        return op.response_txn().succeeded();
                      }));
    rest = rest.subspan(batch);
  }
  return total;
}

absl::Status RunDelOfLease(CommandContext& context, const Arguments& arguments,
                           const DelCommandFlags& flags) {
  const DelFlags& other = flags.request;
  if (!arguments.empty() || other.prefix || other.from_key || other.prev_kv || other.range)
    return BadArguments("--lease takes no key, and no other flag of del than --limit");
  if (context.flags().IsSet("limit") && flags.limit <= 0) return BadArguments("--limit must be positive");
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease, LeaseArgument({flags.lease}, ""));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeResponse response,
                         DeleteLeasedKeys(context, lease, flags.limit));
  return context.Write(context.printer().Del(response));
}

absl::Status RunDel(CommandContext& context, const Arguments& arguments, const DelCommandFlags& flags) {
  if (context.flags().IsSet("lease")) return RunDelOfLease(context, arguments, flags);
  if (context.flags().IsSet("limit")) return BadArguments("--limit needs --lease");
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeRequest request, flags.request.Request(arguments));
  if (!flags.request.range) CAIRN_RETURN_IF_ERROR(RejectAccidentalRange(context.flags()));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeResponse response,
                         context.client().kv().Delete(request, context.call_options()));
  // The hint would advise deleting job/10 for an absent job/1.
  if (response.deleted() == 0 && request.range_end().empty() && request.key().ends_with('/'))
    MaybeHintAtPrefix(context, request.key());
  return context.Write(context.printer().Del(response));
}

}  // namespace

constexpr CliCommand kDelCommand = {kDelUsage, WithFlags<DelCommandFlags, RunDel>};

}  // namespace cairn::ctl
