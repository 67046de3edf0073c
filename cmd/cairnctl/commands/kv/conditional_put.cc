#include "cmd/cairnctl/commands/kv/conditional_put.h"

#include <fmt/format.h>

#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

std::string WhyConditionFailed(const PutCondition& condition, const pb::RangeResponse& found) {
  if (found.kvs().empty()) return "does not exist";
  if (condition.revision == 0) return "already exists";
  const std::int64_t revision = found.kvs(0).mod_revision();
  if (condition.revision.value_or(revision) == revision) return "has another value";
  return fmt::format("was last changed at revision {}, not {}", revision, *condition.revision);
}

}  // namespace

absl::StatusOr<pb::PutResponse> PutIf(CommandContext& context, const pb::PutRequest& put,
                                      const PutCondition& condition) {
  pb::TxnRequest request;
  const auto compare = [&](pb::Compare::CompareTarget target) {
    pb::Compare* const equal = request.add_compare();
    equal->set_key(put.key());
    equal->set_target(target);
    return equal;
  };
  if (condition.revision) compare(pb::Compare::MOD)->set_mod_revision(*condition.revision);
  if (condition.value) compare(pb::Compare::VALUE)->set_value(*condition.value);
  if (request.compare().empty()) return context.client().kv().Put(put, context.call_options());
  *request.add_success()->mutable_request_put() = put;
  pb::RangeRequest& read = *request.add_failure()->mutable_request_range();
  read.set_key(put.key());
  read.set_keys_only(true);
  CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response,
                         context.client().kv().Txn(request, context.call_options()));
  if (response.responses().empty()) return absl::InternalError("the server's response lacks the result");
  if (!response.succeeded()) {
    return absl::FailedPreconditionError(
        fmt::format("nothing was written: {} {}", Quoted(put.key()),
                    WhyConditionFailed(condition, response.responses(0).response_range())));
  }
  pb::PutResponse result = response.responses(0).response_put();
  *result.mutable_header() = response.header();
  return result;
}

}  // namespace cairn::ctl
