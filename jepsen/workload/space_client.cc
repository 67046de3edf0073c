#include "jepsen/workload/space_client.h"

#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using kv::client::CallKind;

// A request may cover a million keys.
constexpr kv::client::CallOptions kBulkCall{.timeout = std::chrono::seconds(30),
                                            .dial_timeout = std::chrono::milliseconds(200),
                                            .attempt_timeout = std::chrono::seconds(30)};

template <typename Request>
Request RequestFor(const KeySpan& span) {
  Request request;
  request.set_key(span.begin);
  request.set_range_end(span.end);
  return request;
}

// Half of the writes go without a session, as from an etcd client: the server admits the two kinds apart.
CallKind AnyWriteKind(LoadClient& client) {
  return client.rng().Chance(1, 2) ? CallKind::kInSession : CallKind::kWrite;
}

template <typename Stub, typename Request, typename Response>
absl::StatusOr<std::int64_t> WriteAnyWay(LoadClient& client, const Request& request,
                                         grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                                      Response*)) {
  CAIRN_ASSIGN_OR_RETURN(
      const Response response,
      client.client().caller().Call(AnyWriteKind(client), kBulkCall, std::nullopt, request, method));
  return response.header().revision();
}

// The command in the rejection of a deletion.
struct SpaceAdvice {
  std::int64_t keys = 0;  // How many of the first keys fit.
  bool compacts = false;  // False if there is no command.
};

// The workload's keys have no character that needs an escape.
std::string WithoutQuotes(const std::string& word) {
  const bool quoted = word.size() >= 2 && word.front() == '\'' && word.back() == '\'';
  return quoted ? word.substr(1, word.size() - 2) : word;
}

// What follows the program and its endpoints. Empty if the command is not one of cairnctl.
absl::string_view ArgumentsOf(absl::string_view command) {
  if (!absl::ConsumePrefix(&command, "cairnctl ")) return "";
  if (absl::StartsWith(command, "--endpoints=")) command.remove_prefix(command.find(' ') + 1);
  return command;
}

// Returns nullopt if the command is malformed, or deletes anything outside `asked`.
std::optional<SpaceAdvice> ParseSpaceAdvice(std::string_view message, const KeySpan& asked) {
  const std::vector<std::string> parts = absl::StrSplit(std::string(message), '`');
  SpaceAdvice advice;
  if (parts.size() == 1) return advice;
  if (parts.size() != 3) return std::nullopt;
  const std::vector<std::string> commands = absl::StrSplit(parts[1], " && ");
  if (commands.size() > 2) return std::nullopt;
  if (commands.size() == 2) {
    absl::string_view rest = ArgumentsOf(commands.front());
    if (!absl::ConsumePrefix(&rest, "del --limit=")) return std::nullopt;
    const std::vector<std::string> words = absl::StrSplit(std::string(rest), ' ');
    if (!absl::SimpleAtoi(words.front(), &advice.keys) || advice.keys <= 0) return std::nullopt;
    const bool names_span = words.size() == 4 && words[1] == "--" && WithoutQuotes(words[2]) == asked.begin &&
                            WithoutQuotes(words[3]) == asked.end;
    if (!names_span && !words.back().starts_with("--lease=")) return std::nullopt;
  }
  if (ArgumentsOf(commands.back()) != "compaction --physical --latest") return std::nullopt;
  advice.compacts = true;
  return advice;
}

}  // namespace

bool IsNoSpace(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         MessageOf(status).starts_with("etcdserver: mvcc: database space exceeded");
}

void DoubtfulSpans::Add(const KeySpan& span) {
  const absl::MutexLock lock(&mu_);
  spans_.push_back(span);
}

bool DoubtfulSpans::Overlaps(const KeySpan& span) const {
  const absl::MutexLock lock(&mu_);
  return std::ranges::any_of(
      spans_, [&](const KeySpan& other) { return other.begin < span.end && span.begin < other.end; });
}

absl::Status SpaceClient::Put(const pb::TxnRequest& puts) {
  const nlohmann::json fields = {{"keys", puts.success_size()}, {"bytes", puts.ByteSizeLong()}};
  return load_.Invoke(Effect::kWrite, "fill", fields, [&](Operation&) {
    if (puts.success_size() > 1) return WriteAnyWay(load_, puts, &pb::KV::Stub::Txn).status();
    return WriteAnyWay(load_, puts.success(0).request_put(), &pb::KV::Stub::Put).status();
  });
}

absl::StatusOr<std::int64_t> SpaceClient::Grant(std::chrono::seconds ttl) {
  CAIRN_ASSIGN_OR_RETURN(const pb::LeaseGrantResponse lease,
                         load_.client().lease().Grant(ttl, 0, load_.call_options()));
  return lease.id();
}

absl::StatusOr<pb::RangeResponse> SpaceClient::Count(const KeySpan& span) {
  auto request = RequestFor<pb::RangeRequest>(span);
  request.set_count_only(true);
  // A member that lags would keep a bulk call waiting until it has caught up.
  CAIRN_RETURN_IF_ERROR(load_.client().maintenance().Health(0, load_.call_options()));
  return load_.client().kv().Get(request, kBulkCall);
}

absl::StatusOr<pb::HashKVResponse> SpaceClient::Hash(std::int64_t revision) {
  return load_.client().maintenance().HashKv(0, revision, kBulkCall);
}

void SpaceClient::Observe(std::string_view contract, std::string_view expected, std::string_view value) {
  const nlohmann::json fields = {
      {"contract", contract}, {"allowed", nlohmann::json::array({expected})}, {"value", value}};
  load_.Invoke(Effect::kRead, "observe", fields, [](Operation&) { return absl::OkStatus(); }).IgnoreError();
}

void SpaceClient::ObserveGone(const KeySpan& span, std::int64_t revision) {
  auto request = RequestFor<pb::RangeRequest>(span);
  request.set_max_mod_revision(revision);  // A put of unknown outcome may follow the deletion.
  request.set_keys_only(true);
  request.set_limit(1);
  const absl::StatusOr<pb::RangeResponse> left = load_.client().kv().Get(request, kBulkCall);
  if (!left.ok()) return;
  Observe("acknowledged-deletion", "gone", left->kvs().empty() ? "gone" : left->kvs(0).key() + " is left");
}

absl::Status SpaceClient::Deletion(const std::string& f, const KeySpan& span,
                                   absl::FunctionRef<absl::StatusOr<std::int64_t>()> send) {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse before, Count(span));
  std::int64_t revision = 0;
  const nlohmann::json fields = {{"key", span.begin}, {"range_end", span.end}, {"keys", before.count()}};
  absl::Status status = load_.Invoke(Effect::kWrite, f, fields, [&](Operation& operation) -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(revision, send());
    operation.revision = revision;
    return absl::OkStatus();
  });
  if (status.ok()) ObserveGone(span, revision);
  if (kv::client::OutcomeOf(status) == kv::client::Outcome::kUnknown) doubtful_.Add(span);
  if (!IsNoSpace(status)) return status;
  const std::string_view message = MessageOf(status);
  Observe("rejection-advice", "usable", ParseSpaceAdvice(message, span) ? "usable" : message);
  if (doubtful_.Overlaps(span)) return status;
  if (const absl::StatusOr<pb::RangeResponse> after = Count(span); after.ok()) {
    const std::int64_t lost = before.count() - after->count();
    Observe("rejected-deletion", "no effect", lost > 0 ? fmt::format("{} keys are gone", lost) : "no effect");
  }
  return status;
}

absl::Status SpaceClient::Delete(const KeySpan& span) {
  return Deletion("delete", span, [&] {
    return WriteAnyWay(load_, RequestFor<pb::DeleteRangeRequest>(span), &pb::KV::Stub::DeleteRange);
  });
}

absl::Status SpaceClient::DeleteInTxn(const KeySpan& span) {
  pb::TxnRequest request;
  // An absent key has version 0. The deletion must be priced in either branch.
  pb::Compare& compare = *request.add_compare();
  compare.set_key(span.end);
  compare.set_target(pb::Compare::VERSION);
  compare.set_version(0);
  const bool succeeds = load_.rng().Chance(1, 2);
  compare.set_result(succeeds ? pb::Compare::EQUAL : pb::Compare::GREATER);
  pb::RequestOp& op = succeeds ? *request.add_success() : *request.add_failure();
  *op.mutable_request_delete_range() = RequestFor<pb::DeleteRangeRequest>(span);
  return Deletion("delete-in-txn", span, [&] { return WriteAnyWay(load_, request, &pb::KV::Stub::Txn); });
}

absl::Status SpaceClient::Revoke(std::int64_t lease, const KeySpan& span) {
  pb::LeaseRevokeRequest request;
  request.set_id(lease);
  return Deletion("revoke", span, [&] { return WriteAnyWay(load_, request, &pb::Lease::Stub::LeaseRevoke); });
}

absl::Status SpaceClient::DeleteFirst(KeySpan span, std::int64_t keys) {
  auto request = RequestFor<pb::RangeRequest>(span);
  request.set_keys_only(true);
  request.set_limit(keys + 1);
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse first, load_.client().kv().Get(request, kBulkCall));
  if (first.kvs_size() > keys) span.end = first.kvs().rbegin()->key();
  return Delete(span);
}

absl::Status SpaceClient::FollowAdvice(const absl::Status& result, const KeySpan& span) {
  if (!IsNoSpace(result)) return result;
  const SpaceAdvice advice = ParseSpaceAdvice(MessageOf(result), span).value_or(SpaceAdvice());
  if (advice.keys > 0) CAIRN_RETURN_IF_ERROR(DeleteFirst(span, advice.keys));
  if (advice.compacts) CAIRN_RETURN_IF_ERROR(Compact());
  return result;
}

absl::Status SpaceClient::Compact() {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse now, Count({.begin = "any", .end = ""}));
  const std::int64_t revision = now.header().revision();
  pb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(true);
  const absl::Status status = load_.Invoke(Effect::kWrite, "compact", {{"at", revision}}, [&](Operation&) {
    return load_.client().kv().Compact(request, kBulkCall).status();
  });
  return MessageOf(status).ends_with("has been compacted") ? absl::OkStatus() : status;
}

absl::Status SpaceClient::Defragment() {
  return load_.Invoke(Effect::kWrite, "defragment", nlohmann::json::object(), [&](Operation&) {
    return load_.client().maintenance().Defragment(0, kBulkCall).status();
  });
}

}  // namespace cairn::jepsen
