#include <absl/functional/function_ref.h>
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
        "cairnctl del --prefix a/ --limit 9    the first 9 keys that begin with a/\n"
        "cairnctl del --lease 1f --limit 500   the first 500 keys of a lease, which stays",
};

struct DelCommandFlags {
  DelFlags request;
  std::string lease;
  std::int64_t limit = 0;

  void AddTo(FlagSet& flags) {
    request.AddTo(flags);
    flags.Add("lease", &lease, "instead of a key: delete the keys of this lease (in hexadecimal)")
        .Add("limit", &limit,
             "delete only the first so many keys of the range or lease, or fewer if the disks are full");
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

struct DeletedBatch {
  pb::DeleteRangeResponse response;
  std::int64_t tried = 0;  // 0: there are no more keys.
};

// Deletes up to `keys` keys, in batches that shrink until the members accept them. With `accepts_a_part` it
// succeeds if only some of them fit, so that the compaction which follows makes space for the rest.
absl::StatusOr<pb::DeleteRangeResponse> DeleteInBatches(
    std::int64_t keys, bool accepts_a_part, std::int64_t batch,
    absl::FunctionRef<absl::StatusOr<DeletedBatch>(std::int64_t keys)> delete_next) {
  pb::DeleteRangeResponse total;
  for (std::int64_t rest = keys; rest > 0;) {
    batch = std::min(batch, rest);
    const absl::StatusOr<DeletedBatch> next = delete_next(batch);
    const bool lacks_space = IsError(next.status(), kv::client::ServerError::kNoSpace);
    if (lacks_space && total.deleted() > 0) {
      if (accepts_a_part) break;
      return Annotate(next.status(),
                      fmt::format("deleted {}, but not the other {}", KeyCount(total.deleted()), rest));
    }
    if (batch > 1 && (lacks_space || ExceedsMemberLimits(next.status()))) {
      batch /= 2;
      continue;
    }
    CAIRN_RETURN_IF_ERROR(next.status());
    *total.mutable_header() = next->response.header();
    total.set_deleted(total.deleted() + next->response.deleted());
    rest = next->tried > 0 ? rest - next->tried : 0;
  }
  return total;
}

// Takes a lease apart that is too large to revoke on a full disk.
absl::StatusOr<pb::DeleteRangeResponse> DeleteLeasedKeys(CommandContext& context, std::int64_t lease,
                                                         std::int64_t limit) {
  constexpr std::int64_t kBatch = 100;  // Nested operations count for a server's limit too.
  CAIRN_ASSIGN_OR_RETURN(
      const pb::LeaseTimeToLiveResponse found,
      context.client().lease().TimeToLive(lease, kv::client::AttachedKeys::kInclude, context.call_options()));
  if (found.ttl() < 0) return kv::errors::LeaseNotFound();
  std::vector<std::string> keys(found.keys().begin(), found.keys().end());
  std::ranges::sort(keys);
  std::span<const std::string> rest = keys;
  const std::int64_t wanted =
      std::min(limit > 0 ? limit : INT64_MAX, std::max<std::int64_t>(std::ssize(keys), 1));
  return DeleteInBatches(wanted, limit > 0, kBatch, [&](std::int64_t most) -> absl::StatusOr<DeletedBatch> {
    DeletedBatch done{.response = {}, .tried = std::min(most, std::ssize(rest))};
    *done.response.mutable_header() = found.header();
    if (rest.empty()) return done;
    pb::TxnRequest request;
    for (const std::string& key : rest.first(static_cast<std::size_t>(done.tried)))
      *request.add_success()->mutable_request_txn() = DeletionOfLeasedKey(key, lease);
    CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response,
                           context.client().kv().Txn(request, context.call_options()));
    *done.response.mutable_header() = response.header();
    done.response.set_deleted(std::ranges::count_if(
        response.responses(), [](const pb::ResponseOp& op) { return op.response_txn().succeeded(); }));
    rest = rest.subspan(static_cast<std::size_t>(done.tried));
    return done;
  });
}

absl::StatusOr<pb::DeleteRangeResponse> DeleteFirstKeys(CommandContext& context,
                                                        const pb::DeleteRangeRequest& range,
                                                        std::int64_t limit) {
  constexpr std::int64_t kBatch = 10'000;
  pb::RangeRequest rest;
  rest.set_key(range.key());
  rest.set_range_end(range.range_end());
  rest.set_keys_only(true);
  return DeleteInBatches(limit, true, kBatch, [&](std::int64_t most) -> absl::StatusOr<DeletedBatch> {
    rest.set_limit(most);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse first,
                           context.client().kv().Get(rest, context.call_options()));
    DeletedBatch done{.response = {}, .tried = first.kvs_size()};
    *done.response.mutable_header() = first.header();
    if (first.kvs().empty()) return done;
    pb::DeleteRangeRequest part;
    part.set_key(rest.key());
    part.set_range_end(first.kvs().rbegin()->key() + '\0');
    CAIRN_ASSIGN_OR_RETURN(done.response, context.client().kv().Delete(part, context.call_options()));
    rest.set_key(part.range_end());
    return done;
  });
}

absl::Status RunDelOfLease(CommandContext& context, const Arguments& arguments,
                           const DelCommandFlags& flags) {
  const DelFlags& other = flags.request;
  if (!arguments.empty() || other.prefix || other.from_key || other.prev_kv || other.range)
    return BadArguments("--lease takes no key, and no other flag of del than --limit");
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t lease, LeaseArgument({flags.lease}, ""));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeResponse response,
                         DeleteLeasedKeys(context, lease, flags.limit));
  return context.Write(context.printer().Del(response));
}

absl::Status RunDel(CommandContext& context, const Arguments& arguments, const DelCommandFlags& flags) {
  if (context.flags().IsSet("limit") && flags.limit <= 0) return BadArguments("--limit must be positive");
  if (context.flags().IsSet("lease")) return RunDelOfLease(context, arguments, flags);
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeRequest request, flags.request.Request(arguments));
  if (flags.limit > 0 && (request.range_end().empty() || request.prev_kv()))
    return BadArguments("--limit needs a range or --lease, and no --prev-kv");
  if (!flags.request.range) CAIRN_RETURN_IF_ERROR(RejectAccidentalRange(context.flags()));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeResponse response,
                         flags.limit > 0 ? DeleteFirstKeys(context, request, flags.limit)
                                         : context.client().kv().Delete(request, context.call_options()));
  // The hint would advise deleting job/10 for an absent job/1.
  if (response.deleted() == 0 && request.range_end().empty() && request.key().ends_with('/'))
    MaybeHintAtPrefix(context, request.key());
  return context.Write(context.printer().Del(response));
}

}  // namespace

constexpr CliCommand kDelCommand = {kDelUsage, WithFlags<DelCommandFlags, RunDel>};

}  // namespace cairn::ctl
